package proto

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/schema"
)

// maxNameBytes limits paths and full names. Each field's full name repeats that of its message.
const maxNameBytes = 512

var errTooComplex = fmt.Errorf("%w: the schema has too many imports, type names or options", schema.ErrLimit)

// linker builds the descriptors of one schema and its imports. Protocompile's own linker refuses the undeclared options that
// registries hold, and its cost is not linear.
type linker struct {
	references []schema.Reference
	files      *protoregistry.Files
	units      map[string]*unit // by path; nil while the file is being linked
	symbols    map[protoreflect.FullName]symbol
	extensions map[protoreflect.FullName][]protoreflect.FieldDescriptor
	missing    []string // imports
	steps      int

	renamedValues int // see repairEnums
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
	unread     map[proto.Message][]*pb.UninterpretedOption // options that could not be interpreted, by their holder
	partlyRead bool                                        // an unread option has also set the fields that are known
	imports    []string                                    // the paths of the linked files that it uses
	public     []int32                                     // indexes into imports

	isText   bool                         // and not a descriptor
	implicit map[*pb.DescriptorProto]bool // the messages that the text implies by a map or a group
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
	if i < 0 && builtInText(path) == "" {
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
		spelling: map[*string]string{}, implicit: map[*pb.DescriptorProto]bool{},
		unread: map[proto.Message][]*pb.UninterpretedOption{},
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
	if err := u.parse(source); err != nil {
		return err
	}
	u.file.Name, u.file.SourceCodeInfo = &source.Name, nil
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
	if u.descriptor, err = u.newDescriptor(); err != nil {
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
	for i, path := range paths {
		if err := checkLength(path); err != nil {
			return err
		}
		file, err := u.load(path)
		switch {
		case err != nil:
			return err
		case file == nil: // harmless unless a field needs one of its types
			u.missing = append(u.missing, path)
			continue
		}
		if err := u.addImport(file, slices.Contains(public, int32(i))); err != nil {
			return err
		}
	}
	return nil
}

func (u *unit) addImport(file protoreflect.FileDescriptor, public bool) error {
	if slices.Contains(u.imports, file.Path()) {
		return nil
	}
	if public {
		u.public = append(u.public, int32(len(u.imports)))
	}
	u.imports = append(u.imports, file.Path())
	return u.makeVisible(file)
}

// importForgotten imports the file that declares a type, if that is a reference or is built in. It returns the type's
// full name, or "".
func (u *unit) importForgotten(scope protoreflect.FullName, name string) (protoreflect.FullName, error) {
	paths := findBuiltIn(strings.TrimPrefix(name, "."))
	for _, r := range u.references {
		if r.Name == u.file.GetName() { // the later ones may use this file
			break
		}
		paths = append(paths, r.Name)
	}
	for _, path := range paths {
		file, err := u.load(path)
		if err != nil { // a file that was not imported may be faulty, and is sought again each time
			if err := u.spend(len(paths)); err != nil {
				return "", err
			}
			continue
		}
		wasVisible := u.visible[path]
		u.visible[path] = true
		full, err := u.lookUp(scope, name, messageSymbol, enumSymbol)
		if err != nil {
			return "", err
		}
		if full != "" {
			return full, u.addImport(file, false)
		}
		u.visible[path] = wasVisible
	}
	return "", nil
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
	switch {
	case f.Extendee != nil, u.isResolved(f.GetTypeName()):
	case len(u.missing) > 0:
		return fmt.Errorf("unknown type %s; the import %.200q is not among the schema's references or the given files",
			f.GetTypeName(), strings.Join(u.missing, ", "))
	default:
		return fmt.Errorf("unknown type %s", f.GetTypeName())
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
// It leaves an unknown name as it is.
func (u *unit) qualify(scope protoreflect.FullName, typeNames ...*string) error {
	for _, name := range typeNames {
		if name == nil || *name == "" {
			continue
		}
		full, err := u.lookUp(scope, *name, messageSymbol, enumSymbol)
		if err == nil && full == "" {
			full, err = u.importForgotten(scope, *name)
		}
		if err != nil {
			return err
		}
		u.spelling[name] = *name
		if full != "" {
			*name = "." + string(full)
		}
	}
	return nil
}

// isResolved reports whether qualify has found a type, or had none to find.
func (u *unit) isResolved(typeName string) bool {
	full, absolute := strings.CutPrefix(typeName, ".")
	return typeName == "" || absolute && u.visible[u.symbols[protoreflect.FullName(full)].path]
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
