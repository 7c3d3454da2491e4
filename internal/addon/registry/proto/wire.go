package proto

import (
	"cmp"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// piece is where the output has a field, or an entry of a map.
type piece[K any] struct {
	key        K
	start, end int
}

// sortPieces orders the pieces that out ends with, so that equal keys of records get equal bytes.
func sortPieces[K any](out []byte, pieces []piece[K], compare func(x, y K) int) {
	byKey := func(x, y piece[K]) int { return compare(x.key, y.key) }
	if slices.IsSortedFunc(pieces, byKey) {
		return
	}
	first := pieces[0].start
	written, at := slices.Clone(out[first:]), first
	slices.SortFunc(pieces, byKey)
	for _, p := range pieces {
		at += copy(out[at:], written[p.start-first:p.end-first])
	}
}

// compareFields gives the order of Go's library: by number, then the oneofs, then the unknown fields, which are nil.
func compareFields(x, y protoreflect.FieldDescriptor) int {
	rank := func(f protoreflect.FieldDescriptor) int {
		if f == nil {
			return math.MaxInt
		}
		if oneof := oneofOf(f); oneof != nil {
			return int(protowire.MaxValidNumber) + 1 + oneof.Index()
		}
		return int(f.Number())
	}
	return cmp.Compare(rank(x), rank(y))
}

func compareKeys(x, y protoreflect.MapKey) int {
	switch x.Interface().(type) {
	case int32, int64:
		return cmp.Compare(x.Int(), y.Int())
	case uint32, uint64:
		return cmp.Compare(x.Uint(), y.Uint())
	}
	return cmp.Compare(x.String(), y.String())
}

// insertLength puts the length of out[start:] before it.
func insertLength(out []byte, start int) []byte {
	return slices.Insert(out, start, protowire.AppendVarint(make([]byte, 0, 8), uint64(len(out)-start))...)
}

func appendTag(out []byte, f protoreflect.FieldDescriptor) []byte {
	return protowire.AppendTag(out, f.Number(), wireTypeOf(f.Kind()))
}

func appendScalar(out []byte, kind protoreflect.Kind, v protoreflect.Value) []byte {
	switch kind {
	case protoreflect.StringKind:
		return protowire.AppendString(out, v.String())
	case protoreflect.BytesKind:
		return protowire.AppendBytes(out, v.Bytes())
	case protoreflect.BoolKind:
		return protowire.AppendVarint(out, protowire.EncodeBool(v.Bool()))
	case protoreflect.EnumKind:
		return protowire.AppendVarint(out, uint64(v.Enum()))
	case protoreflect.Int32Kind, protoreflect.Int64Kind:
		return protowire.AppendVarint(out, uint64(v.Int()))
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		return protowire.AppendVarint(out, protowire.EncodeZigZag(v.Int()))
	case protoreflect.Fixed32Kind:
		return protowire.AppendFixed32(out, uint32(v.Uint()))
	case protoreflect.Sfixed32Kind:
		return protowire.AppendFixed32(out, uint32(v.Int()))
	case protoreflect.FloatKind:
		return protowire.AppendFixed32(out, math.Float32bits(float32(v.Float())))
	case protoreflect.Fixed64Kind:
		return protowire.AppendFixed64(out, v.Uint())
	case protoreflect.Sfixed64Kind:
		return protowire.AppendFixed64(out, uint64(v.Int()))
	case protoreflect.DoubleKind:
		return protowire.AppendFixed64(out, math.Float64bits(v.Float()))
	}
	return protowire.AppendVarint(out, v.Uint())
}
