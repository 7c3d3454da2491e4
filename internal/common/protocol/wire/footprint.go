package wire

import (
	"math/bits"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxPrefix is the size of the longest length prefix.
const maxPrefix = 5

// Footprint is the memory that a response takes while it is written.
type Footprint struct {
	Decoded int64 // its structs, arrays and strings
	Encoded int64 // at least the size of its fields in any version; the header and unknown tags are not counted
}

// Total returns the sum of both parts.
func (f Footprint) Total() int64 { return f.Decoded + f.Encoded }

// PrepareResponse makes a response, or a part of one, safe to encode and estimates its footprint. part is a pointer.
// Error messages that quote the request can outgrow a string; they are shortened.
func PrepareResponse(part any) (f Footprint) {
	f.prepare(reflect.ValueOf(part))
	return f
}

// prepare adds the encoding of v, and the memory that v refers to.
func (f *Footprint) prepare(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		f.Decoded += int64(v.Len())
		f.Encoded += int64(v.Len()) + maxPrefix
	case reflect.Pointer:
		if v.IsNil() {
			f.Encoded += maxPrefix
			return
		}
		f.Decoded += int64(v.Elem().Type().Size())
		f.prepare(v.Elem())
	case reflect.Slice:
		elem := v.Type().Elem()
		// An append leaves up to as much unused as it has filled. More capacity than that belongs to an array that slices share.
		f.Decoded += int64(min(v.Cap(), 2*v.Len())) * int64(elem.Size())
		f.Encoded += maxPrefix
		if k := elem.Kind(); k != reflect.Struct && k != reflect.String {
			f.Encoded += int64(v.Len()) * int64(elem.Size())
			return
		}
		if elem == reflect.TypeFor[kmsg.MetadataResponseTopicPartition]() {
			rows, _ := reflect.TypeAssert[[]kmsg.MetadataResponseTopicPartition](v)
			f.addPartitions(rows)
			return
		}
		for i := range v.Len() {
			f.prepare(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			field := v.Field(i)
			if isLongString(field) && v.Type().Field(i).Name == "ErrorMessage" {
				field.Set(reflect.ValueOf(new(shorten(field.Elem().String()))))
			}
			f.prepare(field)
		}
	default:
		f.Encoded += int64(v.Type().Size())
	}
}

// addPartitions is prepare for the most numerous rows, for which reflection would cost more than building and encoding them.
func (f *Footprint) addPartitions(rows []kmsg.MetadataResponseTopicPartition) {
	const (
		idSize = 4
		// An error code, three numbers, the lengths of three lists, and a word for the tags.
		emptyRow = 2 + 3*4 + 3*maxPrefix + bits.UintSize/8
	)
	held := func(ids []int32) int { return min(cap(ids), 2*len(ids)) }
	var decoded, encoded int
	for i := range rows {
		row := &rows[i]
		decoded += held(row.Replicas) + held(row.ISR) + held(row.OfflineReplicas)
		encoded += len(row.Replicas) + len(row.ISR) + len(row.OfflineReplicas)
	}
	f.Decoded += int64(decoded) * idSize
	f.Encoded += int64(encoded)*idSize + int64(len(rows))*emptyRow
}

// isLongString reports whether v points to a string that is too long to encode.
func isLongString(v reflect.Value) bool {
	return v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.String && v.Elem().Len() > MaxString
}

// shorten keeps both ends of a long message: the reason may come before the quoted text or after it.
func shorten(message string) string {
	const keep = 200
	return strings.ToValidUTF8(message[:keep]+"..."+message[len(message)-keep:], "")
}
