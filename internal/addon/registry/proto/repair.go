package proto

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// valueMark separates the name of an enum's value from a number that makes it unique.
const valueMark = "_W0value0W"

// ValueName returns the name that the schema gives to an enum's value. It returns "" if there is none, or v is nil.
func ValueName(v protoreflect.EnumValueDescriptor) string {
	if v == nil {
		return ""
	}
	name, _, _ := strings.Cut(string(v.Name()), valueMark)
	return name
}

// copyResolved returns the file with the imports that were found, and without what uses unknown types.
func (u *unit) copyResolved() *pb.FileDescriptorProto {
	file := proto.CloneOf(u.file)
	if !slices.Equal(file.Dependency, u.imports) {
		file.WeakDependency = nil
	}
	file.Dependency, file.PublicDependency = u.imports, u.public
	unresolved := func(f *pb.FieldDescriptorProto) bool {
		return !u.isResolved(f.GetExtendee()) || !u.isResolved(f.GetTypeName())
	}
	file.Extension = slices.DeleteFunc(file.Extension, unresolved)
	for m := range allMessages(file) {
		m.Extension = slices.DeleteFunc(m.Extension, unresolved)
	}
	for _, service := range file.Service {
		service.Method = slices.DeleteFunc(service.Method, func(m *pb.MethodDescriptorProto) bool {
			return !u.isResolved(m.GetInputType()) || !u.isResolved(m.GetOutputType())
		})
	}
	return file
}

// newDescriptor links the file. If it breaks a compiler's rules, a repaired copy is linked, which encodes data in the
// same way.
func (u *unit) newDescriptor() (protoreflect.FileDescriptor, error) {
	file := u.copyResolved()
	if linked, err := protodesc.NewFile(file, u.files); err == nil {
		return linked, nil
	}
	file.Service, file.WeakDependency = nil, nil
	repairNames(file.Package)
	repairFields(file.Extension)
	repairEntries(file.MessageType, nil)
	u.repairEnums(file.EnumType)
	for m := range allMessages(file) {
		m.ReservedName, m.ReservedRange = nil, nil
		repairNames(m.Name)
		repairFields(m.Field)
		repairFields(m.Extension)
		repairOneofs(m)
		repairEntries(m.NestedType, m.Field)
		u.repairEnums(m.EnumType)
	}
	if linked, err := protodesc.NewFile(file, u.files); err == nil {
		return linked, nil
	}
	file.Extension = nil // their data is then read as unknown fields
	for m := range allMessages(file) {
		m.Extension, m.ExtensionRange = nil, nil
		if m.Options != nil {
			m.Options.MessageSetWireFormat = nil
		}
	}
	return protodesc.NewFile(file, u.files)
}

func repairNames(names ...*string) {
	for _, name := range names {
		if name != nil {
			*name = linkName(*name)
		}
	}
}

func repairFields(fields []*pb.FieldDescriptorProto) {
	for _, f := range fields {
		repairNames(f.Name, f.TypeName, f.Extendee)
		f.DefaultValue = nil
	}
}

// repairEntries makes an ordinary message of each entry that is not named after a field beside it.
func repairEntries(messages []*pb.DescriptorProto, fields []*pb.FieldDescriptorProto) {
	expected := map[string]bool{}
	for _, f := range fields {
		expected[defaultJSONName("_"+f.GetName())+"Entry"] = true
	}
	for _, m := range messages {
		if isEntry(m) && !expected[linkName(m.GetName())] {
			m.Options.MapEntry = nil
		}
	}
}

// repairOneofs removes the oneofs without fields.
func repairOneofs(m *pb.DescriptorProto) {
	members := map[int32][]*pb.FieldDescriptorProto{}
	for _, f := range m.Field {
		if f.OneofIndex != nil {
			members[*f.OneofIndex] = append(members[*f.OneofIndex], f)
		}
	}
	var kept []*pb.OneofDescriptorProto
	for i, oneof := range m.OneofDecl {
		for _, f := range members[int32(i)] {
			f.OneofIndex = new(int32(len(kept)))
		}
		if len(members[int32(i)]) > 0 {
			repairNames(oneof.Name)
			kept = append(kept, oneof)
		}
	}
	m.OneofDecl = kept
}

// repairEnums allows aliases, values of one name in neighboring enums, and an open enum that does not begin with zero.
func (u *unit) repairEnums(enums []*pb.EnumDescriptorProto) {
	for _, e := range enums {
		repairNames(e.Name)
		e.ReservedName, e.ReservedRange = nil, nil
		if len(e.Value) == 0 || u.file.GetSyntax() == "proto3" && e.Value[0].GetNumber() != 0 {
			zero := &pb.EnumValueDescriptorProto{Number: new(int32(0))}
			for _, v := range slices.Backward(e.Value) {
				if v.GetNumber() == 0 {
					zero.Name = v.Name
				}
			}
			e.Value = slices.Insert(e.Value, 0, zero)
		}
		numbers := map[int32]bool{}
		for _, v := range e.Value {
			u.renamedValues++
			v.Name = new(fmt.Sprint(linkName(v.GetName()), valueMark, u.renamedValues))
			numbers[v.GetNumber()] = true
		}
		e.Options = &pb.EnumOptions{AllowAlias: new(len(numbers) < len(e.Value)), Features: e.Options.GetFeatures()}
	}
}
