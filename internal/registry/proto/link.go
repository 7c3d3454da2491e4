package proto

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/registry/schema"
)

// maxNameBytes limits paths and full names. Each field's full name repeats that of its message.
const maxNameBytes = 512

var errTooComplex = fmt.Errorf("%w: the schema has too many imports, type names or options", schema.ErrLimit)

// linker builds the descriptors of one schema and its imports. Protocompile's own linker refuses the undeclared options that
// registries hold, and its cost is not linear.
type linker struct {
	references []schema.Reference
	lenient    bool // see LinkForDecoding
	files      *protoregistry.Files
	units      map[string]*unit // by path; nil while the file is being linked
	symbols    map[protoreflect.FullName]symbol
	extensions map[protoreflect.FullName][]protoreflect.FieldDescriptor
	missing    []string // imports
	steps      int
}

type symbolKind int

const (
	messageSymbol symbolKind = iota + 1
	enumSymbol
	extensionSymbol
)

type symbol struct {
	kind symbolKind
	path string
}

// unit is one file.
type unit struct {
	*linker
	file       *pb.FileDescriptorProto
	descriptor protoreflect.FileDescriptor
	visible    map[string]bool    // the paths of the files whose names it may use
	spelling   map[*string]string // of the type names in file, before they were resolved
	options    []optionSet
	verbatim   bool // printing would lose something

	spelledEntries map[*pb.DescriptorProto]bool // the map entries that the text declares as messages
}

func newLinker(references []schema.Reference) *linker {
	return &linker{
		references: references, files: new(protoregistry.Files), units: map[string]*unit{},
		symbols: map[protoreflect.FullName]symbol{}, extensions: map[protoreflect.FullName][]protoreflect.FieldDescriptor{},
	}
}

func (l *linker) spend(steps int) error {
	if l.steps += steps; l.steps > schema.MaxSteps {
		return errTooComplex
	}
	return nil
}

// load returns nil for an import that nothing provides.
func (l *linker) load(path string) (protoreflect.FileDescriptor, error) {
	if file, err := l.files.FindFileByPath(path); err == nil {
		return file, nil
	}
	if i := slices.IndexFunc(standardFiles, func(f protoreflect.FileDescriptor) bool { return f.Path() == path }); i >= 0 {
		return standardFiles[i], l.register(standardFiles[i])
	}
	i := slices.IndexFunc(l.references, func(r schema.Reference) bool { return r.Name == path })
	if i < 0 && l.lenient {
		i = slices.IndexFunc(l.references, func(r schema.Reference) bool {
			return strings.HasSuffix(r.Name, "/"+path) || strings.HasSuffix(path, "/"+r.Name)
		})
	}
	source := schema.Reference{Name: path, Text: builtInText(path)}
	if i >= 0 {
		source = l.references[i]
	} else if source.Text == "" {
		return nil, nil
	}
	u, err := l.link(source)
	if err != nil {
		return nil, err
	}
	return u.descriptor, nil
}

func (l *linker) register(file protoreflect.FileDescriptor) error {
	if err := l.files.RegisterFile(file); err != nil {
		return err
	}
	return walk.Descriptors(file, func(d protoreflect.Descriptor) error {
		switch d := d.(type) {
		case protoreflect.MessageDescriptor:
			l.symbols[d.FullName()] = symbol{messageSymbol, file.Path()}
		case protoreflect.EnumDescriptor:
			l.symbols[d.FullName()] = symbol{enumSymbol, file.Path()}
		case protoreflect.FieldDescriptor:
			if d.IsExtension() {
				l.symbols[d.FullName()] = symbol{extensionSymbol, file.Path()}
				extended := d.ContainingMessage().FullName()
				l.extensions[extended] = append(l.extensions[extended], d)
			}
		}
		return nil
	})
}

// fileError names the innermost file that has an error.
type fileError struct {
	path string
	err  error
}

func (e *fileError) Error() string { return e.path + ": " + e.err.Error() }
func (e *fileError) Unwrap() error { return e.err }

func (l *linker) link(source schema.Reference) (*unit, error) {
	if u, seen := l.units[source.Name]; u != nil {
		return u, nil
	} else if seen {
		return nil, fmt.Errorf("%s imports itself", source.Name)
	}
	l.units[source.Name] = nil
	u := &unit{
		linker: l, visible: map[string]bool{source.Name: true},
		spelling: map[*string]string{}, spelledEntries: map[*pb.DescriptorProto]bool{},
	}
	if err := u.build(source); err != nil {
		if _, named := errors.AsType[*fileError](err); !named && source.Name != mainPath {
			err = &fileError{source.Name, err}
		}
		return nil, err
	}
	l.units[source.Name] = u
	return u, nil
}

func (u *unit) build(source schema.Reference) (err error) {
	if u.file, err = parseFile(source); err != nil {
		return err
	}
	u.file.Name, u.file.SourceCodeInfo = &source.Name, nil
	if u.lenient {
		u.file.Service, u.file.Extension, u.file.WeakDependency = nil, nil, nil
	}
	if err := checkLength(u.file.GetPackage()); err != nil {
		return err
	}
	if err := u.loadImports(); err != nil {
		return err
	}
	if err := walk.DescriptorProtos(u.file, u.declare); err != nil {
		return err
	}
	if err := u.interpretOptions(protoreflect.FullName(u.file.GetPackage()), u.file); err != nil {
		return err
	}
	if err := walk.DescriptorProtos(u.file, u.resolve); err != nil {
		return err
	}
	if u.descriptor, err = protodesc.NewFile(u.file, u.files); err != nil {
		return err
	}
	return u.register(u.descriptor)
}

func checkLength(name string) error {
	if len(name) > maxNameBytes {
		return fmt.Errorf("%w: the name %.100q… has more than %d bytes", schema.ErrLimit, name, maxNameBytes)
	}
	return nil
}

func (u *unit) loadImports() error {
	paths, public := u.file.Dependency, u.file.PublicDependency
	if max(len(paths), len(public), len(u.file.WeakDependency)) > 2*schema.MaxReferences { // built-in imports are not references
		return errTooComplex
	}
	u.file.Dependency, u.file.PublicDependency = nil, nil
	for i, path := range paths {
		if err := checkLength(path); err != nil {
			return err
		}
		file, err := u.load(path)
		switch {
		case err != nil:
			return err
		case file == nil && u.lenient:
			u.missing = append(u.missing, path)
			continue
		case file == nil:
			return fmt.Errorf("the import %q is not among the schema's references", path)
		case slices.Contains(public, int32(i)):
			u.file.PublicDependency = append(u.file.PublicDependency, int32(len(u.file.Dependency)))
		}
		u.file.Dependency = append(u.file.Dependency, file.Path())
		if err := u.makeVisible(file); err != nil {
			return err
		}
	}
	return nil
}

// makeVisible counts every route through the public imports, even to a known file, because protodesc will follow each.
func (u *unit) makeVisible(file protoreflect.FileDescriptor) error {
	u.visible[file.Path()] = true
	imports := file.Imports()
	err := u.spend(imports.Len())
	for i := 0; i < imports.Len() && err == nil; i++ {
		if next := imports.Get(i); next.IsPublic {
			err = u.makeVisible(next.FileDescriptor)
		}
	}
	return err
}

func (u *unit) declare(name protoreflect.FullName, element proto.Message) error {
	switch element.(type) {
	case *pb.DescriptorProto:
		u.symbols[name] = symbol{messageSymbol, u.file.GetName()}
	case *pb.EnumDescriptorProto:
		u.symbols[name] = symbol{enumSymbol, u.file.GetName()}
	}
	return checkLength(string(name))
}

// resolve writes an element's type names in full, and interprets its standard options.
func (u *unit) resolve(name protoreflect.FullName, element proto.Message) error {
	var err error
	switch e := element.(type) {
	case *pb.FieldDescriptorProto:
		err = u.resolveField(name.Parent(), e)
	case *pb.MethodDescriptorProto:
		err = u.qualify(name.Parent(), e.InputType, e.OutputType)
	case *pb.DescriptorProto:
		if u.lenient {
			e.Extension = nil
		}
		for i := 0; i < len(e.ExtensionRange) && err == nil; i++ {
			err = u.interpretOptions(name, e.ExtensionRange[i])
		}
	}
	if err == nil {
		err = u.interpretOptions(name, element)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (u *unit) resolveField(scope protoreflect.FullName, f *pb.FieldDescriptorProto) error {
	if f.JsonName == nil {
		f.JsonName = new(defaultJSONName(f.GetName()))
	}
	if err := u.qualify(scope, f.TypeName, f.Extendee); err != nil {
		return err
	}
	if f.Type == nil && f.GetTypeName() != "" {
		f.Type = pb.FieldDescriptorProto_TYPE_MESSAGE.Enum()
		if u.symbols[protoreflect.FullName(f.GetTypeName()[1:])].kind == enumSymbol {
			f.Type = pb.FieldDescriptorProto_TYPE_ENUM.Enum()
		}
	}
	return nil
}

// qualify does not leave the search to protodesc, which takes a field for the type of the same name.
func (u *unit) qualify(scope protoreflect.FullName, typeNames ...*string) error {
	for _, name := range typeNames {
		if name == nil || *name == "" {
			continue
		}
		full, err := u.lookUp(scope, *name, messageSymbol, enumSymbol)
		switch {
		case err != nil:
			return err
		case full == "" && len(u.missing) > 0:
			return fmt.Errorf("unknown type %s; the import %.200q is not among the schema's references or the given files",
				*name, strings.Join(u.missing, ", "))
		case full == "":
			return fmt.Errorf("unknown type %s", *name)
		}
		u.spelling[name], *name = *name, "."+string(full)
	}
	return nil
}

// lookUp searches from a scope outwards. It returns "" if it finds nothing.
func (u *unit) lookUp(scope protoreflect.FullName, name string, kinds ...symbolKind) (protoreflect.FullName, error) {
	name, absolute := strings.CutPrefix(name, ".")
	if absolute {
		scope = ""
	}
	if err := checkLength(name); err != nil {
		return "", err
	}
	for ; ; scope = scope.Parent() {
		full := scope.Append(protoreflect.Name(name))
		if found := u.symbols[full]; slices.Contains(kinds, found.kind) && u.visible[found.path] {
			return full, nil
		}
		if err := u.spend(1); err != nil || scope == "" {
			return "", err
		}
	}
}

func defaultJSONName(field string) string {
	words := strings.Split(field, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}
