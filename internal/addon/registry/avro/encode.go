package avro

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry/schema"
)

// Defaults can multiply a value, and nested unions the attempts to encode it.
const (
	maxEncodedBytes = 64 << 20
	stepsPerByte    = 20
)

var (
	errTooCostly = fmt.Errorf("%w: the value is too large or too complex to encode with this schema", schema.ErrLimit)
	errMissing   = errors.New("it is missing and has no default")
	errUnknown   = errors.New("the schema has no such field")

	errTwoBranches    = errors.New("it fits two branches of a union")
	errWrapperOrValue = errors.New("an object with one member may be a union's wrapper, as in Avro's JSON encoding, " +
		`or a value of its own; for a map or a record, put it into a wrapper such as {"map":…}`)
)

// Encode fills in defaults. It takes what weir consume prints, and Avro's own JSON encoding, which it knows by a
// wrapper such as {"string":"a"} around the value of a union. It refuses a value that means something else in each.
func (s *parsed) Encode(value []byte, _ string) ([]byte, error) { return s.EncodeEdited(value, nil) }

// Editor is an Avro schema.
type Editor interface {
	// EncodeEdited is Encode for an edited copy. Each value of a union keeps its former branch if it still fits.
	EncodeEdited(value []byte, former []Branch) ([]byte, error)
}

// EncodeEdited implements Editor.
func (s *parsed) EncodeEdited(value []byte, former []Branch) ([]byte, error) {
	if err := schema.CheckJSON(value); err != nil {
		return nil, err
	}
	n, err := splitJSON(string(value), schema.MaxDepth)
	if err != nil {
		return nil, err
	}
	out, err := encodeEitherForm(s.root, n, indexFormerBranches(former))
	if err == nil && s.root.Kind == Bytes { // Confluent's wire format has them without their length
		_, length := binary.Varint(out)
		return out[length:], nil
	}
	return out, err
}

func encodeEitherForm(t *Type, n node, former formerBranches) ([]byte, error) {
	plain := encoder{stepsLeft: schema.MaxSteps + stepsPerByte*len(n.raw), former: former}
	wrapped := encoder{stepsLeft: plain.stepsLeft, takesWrappers: true, former: former}
	plainErr := plain.encode(t, n, 0)
	if plainErr != nil || plain.sawWrapper {
		err := wrapped.encode(t, n, 0)
		switch {
		case err != nil && plainErr != nil && wrapped.sawWrapper:
			return nil, err
		case err != nil || !wrapped.usedWrapper:
		case plainErr == nil:
			return nil, errWrapperOrValue
		default:
			return wrapped.out, wrapped.doubt
		}
	}
	if plainErr != nil || plain.usedPlainUnion { // Avro's encoding has no such union, so there is no doubt
		return plain.out, plainErr
	}
	return plain.out, plain.doubt
}

type encoder struct {
	out           []byte
	stepsLeft     int
	takesWrappers bool
	sawWrapper    bool // even if it did not fit
	inWrapper     bool
	inDefault     bool // defaults spell bytes in Latin-1, whatever their logical type
	former        formerBranches
	path          []Step
	findings
}

// findings are about what is in encoder.out.
type findings struct {
	usedWrapper, usedPlainUnion bool
	doubt                       error // about a string that has two meanings
}

// mismatchError is formatted late, since most are discarded while the branches of a union are tried.
type mismatchError struct {
	want      *Type
	found     node
	inWrapper bool
}

func (e *mismatchError) Error() string {
	return fmt.Sprintf("expected %.300s, but found %s", describeValues(e.want, e.inWrapper), e.found)
}

func describeValues(t *Type, inWrapper bool) string {
	spelling := "in base64"
	if inWrapper {
		spelling = "as one character each, as in Avro's JSON encoding"
	}
	switch form := timeForms[withoutUnit(t.Logical)]; {
	case t.Logical == "decimal":
		return fmt.Sprintf("a decimal with at most %d digits before the point and %d after it", t.precision-t.Scale, t.Scale)
	case form != "":
		return t.Logical + " (such as " + form + ")"
	case t.Logical == "duration" && !inWrapper:
		return `duration (such as "P1DT2H30M")`
	case t.Logical != "" && (!inWrapper || t.Kind != Fixed):
		return t.Logical
	case t.Kind == Bytes:
		return "bytes " + spelling
	case t.Kind == Fixed:
		return fmt.Sprintf("%d bytes %s", t.Size, spelling)
	case t.Kind == Enum:
		return "one of " + strings.Join(t.Symbols, ", ")
	case len(t.Branches) > 0:
		var branches []string
		for _, branch := range t.Branches {
			branches = append(branches, describeValues(branch, inWrapper))
		}
		return strings.Join(branches, " or ")
	}
	return t.String()
}

func (e *encoder) writeLength(n int) { e.out = binary.AppendVarint(e.out, int64(n)) }

func (e *encoder) writeString(s string) {
	e.writeLength(len(s))
	e.out = append(e.out, s...)
}

func (e *encoder) encode(t *Type, n node, depth int) error {
	e.stepsLeft -= 1 + len(t.Branches) + len(n.items) + len(n.key)/16
	if !n.isObject() && !n.isArray() {
		e.stepsLeft -= len(n.raw) / 16
	}
	switch {
	case e.stepsLeft < 0 || depth > schema.MaxDepth || len(e.out) > maxEncodedBytes:
		return errTooCostly
	case t.Kind == Union:
		return e.encodeUnion(t, n, depth)
	case t.Kind == Record && n.isObject():
		return e.encodeRecord(t, n, depth+1)
	case t.Kind == Array && n.isArray(), t.Kind == Map && n.isObject():
		return e.encodeItems(t, n, depth+1)
	case n.isObject() || n.isArray() || !e.encodeScalar(t, n):
		return &mismatchError{t, n, e.inWrapper}
	}
	return nil
}

// rank orders the branches of a union, so that text is not taken for base64 and a number is not rounded without need.
func rank(t *Type) int {
	switch t.Kind {
	case Bytes, Fixed:
		return 1
	case Double:
		return 2
	case Float:
		return 3
	default:
		return 0
	}
}

// findWrapped returns the index of the branch that a wrapper names, or -1.
func findWrapped(t *Type, n node) int {
	if !n.isObject() || len(n.items) != 1 {
		return -1
	}
	wanted := resolveName(n.items[0].key, "")
	return slices.IndexFunc(t.Branches, func(branch *Type) bool {
		return wanted == cmp.Or(branch.name, name{short: string(branch.Kind)})
	})
}

func (e *encoder) encodeUnion(t *Type, n node, depth int) error {
	start, before := len(e.out), e.findings
	var err, closest, wrapperErr error
	try := func(i int, value node) (done bool) {
		e.out, e.findings = binary.AppendVarint(e.out[:start], int64(i)), before
		err = e.encode(t.Branches[i], value, depth)
		// A record that knows all the value's fields is probably the intended one.
		_, inside := errors.AsType[*schema.FieldError](err)
		if inside && (closest == nil || errors.Is(closest, errUnknown)) {
			closest = err
		}
		return err == nil || isFinal(err)
	}
	wrapped := findWrapped(t, n)
	e.sawWrapper = e.sawWrapper || wrapped >= 0 && !e.inDefault
	if wrapped >= 0 && e.takesWrappers && !e.inDefault {
		outer := e.inWrapper
		e.inWrapper = true
		done := try(wrapped, n.items[0])
		e.inWrapper = outer
		if done {
			e.usedWrapper = true
			return err
		}
		wrapperErr = err
	}
	if former := e.former.find(t, e.path, n); former >= 0 && !e.inDefault {
		isDone := try(former, n)
		if isDone {
			e.usedPlainUnion = true
			return err
		}
	}
	for pass := range 4 {
		for i, branch := range t.Branches {
			// A default belongs to the first branch that fits.
			if (e.inDefault && pass == 0 || !e.inDefault && pass == rank(branch)) && try(i, n) {
				e.usedPlainUnion = e.usedPlainUnion || branch.Kind != Null && !e.inDefault
				if err != nil {
					return err
				}
				return e.checkRivals(branch, t.Branches[i+1:], n, depth)
			}
		}
	}
	return cmp.Or[error](wrapperErr, closest, &mismatchError{t, n, e.inWrapper})
}

// isFinal reports whether an error must not lead to another branch of a union.
func isFinal(err error) bool { return errors.Is(err, errTooCostly) || errors.Is(err, errTwoBranches) }

// checkRivals refuses a value that fits a later named type of the same kind as well, as two events with the same
// fields do. Only their names tell them apart.
func (e *encoder) checkRivals(chosen *Type, later []*Type, n node, depth int) error {
	if e.inDefault || chosen.Kind != Record && chosen.Kind != Enum && chosen.Kind != Fixed {
		return nil
	}
	needsDefaults := func(t *Type) bool { return len(t.Fields) > len(n.items) }
	for _, rival := range later {
		if rival.Kind != chosen.Kind || needsDefaults(rival) && !needsDefaults(chosen) {
			continue
		}
		probe := *e
		probe.out = nil
		err := probe.encode(rival, n, depth)
		e.stepsLeft = probe.stepsLeft
		if isFinal(err) {
			return err
		}
		if err == nil {
			const format = `%w, %.100s and %.100s; name one in a wrapper, as in {"%.100[3]s":…}`
			return fmt.Errorf(format, errTwoBranches, chosen.name, rival.name)
		}
	}
	return nil
}

func (e *encoder) encodeRecord(t *Type, n node, depth int) error {
	given := make(map[int]int, len(n.items))
	for i, member := range n.items {
		e.stepsLeft -= len(member.key) / 16
		if position, ok := t.positions[member.key]; ok {
			given[position] = i
		} else if !e.inDefault {
			return schema.InField(member.key, errUnknown)
		}
	}
	for position, f := range t.Fields {
		var err error
		if i, ok := given[position]; ok {
			err = e.encodeMember(Step{Name: f.Name}, f.Type, n.items[i], depth)
		} else {
			err = e.encodeDefault(f, depth)
		}
		if err != nil {
			return schema.InField(f.Name, err)
		}
	}
	return nil
}

func (e *encoder) encodeMember(step Step, t *Type, n node, depth int) error {
	e.path = append(e.path, step)
	err := e.encode(t, n, depth)
	e.path = e.path[:len(e.path)-1]
	return err
}

func (e *encoder) encodeDefault(f Field, depth int) error {
	if f.defaultJSON == "" {
		return errMissing
	}
	e.stepsLeft -= len(f.defaultJSON)
	n, err := parseJSON(f.defaultJSON, schema.MaxDepth)
	if err != nil {
		return err
	}
	outer := e.inDefault
	e.inDefault = true
	err = e.encode(f.Type, n, depth)
	e.inDefault = outer
	if err != nil && !errors.Is(err, errTooCostly) {
		return fmt.Errorf("it is missing, and its default, %s, does not fit its type", n)
	}
	return err
}

func (e *encoder) encodeItems(t *Type, n node, depth int) error {
	if len(n.items) > 0 {
		e.writeLength(len(n.items))
	}
	for i, item := range n.items {
		step := Step{IsIndex: true, Index: i}
		if t.Kind == Map {
			e.writeString(item.key)
			step = Step{Name: item.key}
		}
		if err := e.encodeMember(step, t.Items, item, depth); err != nil {
			return schema.InField("["+cmp.Or(item.key, strconv.Itoa(i))+"]", err)
		}
	}
	e.writeLength(0)
	return nil
}

// encodeScalar reports whether the value fits. If not, what it wrote is invalid.
func (e *encoder) encodeScalar(t *Type, n node) bool {
	switch t.Kind {
	case Null:
		return n.raw == "null"
	case Boolean:
		if n.raw == "true" {
			e.out = append(e.out, 1)
			return true
		}
		e.out = append(e.out, 0)
		return n.raw == "false"
	case Int, Long:
		v, ok := parseInteger(n.raw)
		if n.isString() && t.Logical != "" {
			v, ok = parseTime(n.text, t.Logical)
		}
		e.out = binary.AppendVarint(e.out, v)
		return ok && (t.Kind == Long || int64(int32(v)) == v)
	case Float:
		v, ok := parseFloat(n, 32)
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(v)))
		return ok
	case Double:
		v, ok := parseFloat(n, 64)
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(v))
		return ok
	case String:
		e.writeString(n.text)
		return n.isString() && (t.Logical == "" || e.inDefault || uuidPattern().MatchString(n.text))
	case Enum:
		position, ok := t.positions[n.text]
		e.writeLength(position)
		return ok
	case Bytes, Fixed:
		data, ok := e.parseBytes(t, n)
		if t.Kind == Bytes {
			e.writeLength(len(data))
		}
		e.out = append(e.out, data...)
		e.stepsLeft -= len(data) / 16
		return ok
	default:
		return false
	}
}

func parseFloat(n node, bits int) (float64, bool) {
	text := n.raw
	if n.text == "NaN" || n.text == "Infinity" || n.text == "-Infinity" {
		text = n.text
	}
	v, err := strconv.ParseFloat(text, bits)
	return v, err == nil
}
