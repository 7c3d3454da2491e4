package wire

import (
	"reflect"
	"strings"
)

// PrepareResponse makes a response, or a part of one, safe to encode and estimates the memory that it takes together with
// its encoding. part is a pointer. Error messages that quote the request can outgrow a string; they are shortened.
func PrepareResponse(part any) (footprint int64) { return prepare(reflect.ValueOf(part)) }

// prepare returns the footprint of what v refers to, without v itself.
func prepare(v reflect.Value) (n int64) {
	switch v.Kind() {
	case reflect.String:
		return 2 * int64(v.Len())
	case reflect.Pointer:
		if !v.IsNil() {
			return int64(v.Elem().Type().Size()) + prepare(v.Elem())
		}
	case reflect.Slice:
		elem := v.Type().Elem()
		n = int64(v.Len()) * int64(elem.Size())
		if k := elem.Kind(); k != reflect.Struct && k != reflect.String {
			return 2 * n
		}
		for i := range v.Len() {
			n += prepare(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			size := prepare(f)
			if size > 2*MaxString && f.Kind() == reflect.Pointer && v.Type().Field(i).Name == "ErrorMessage" {
				f.Set(reflect.ValueOf(new(shorten(f.Elem().String()))))
				size = prepare(f)
			}
			n += size
		}
	}
	return n
}

// shorten keeps both ends of a long message: the reason may come before the quoted text or after it.
func shorten(message string) string {
	const keep = 200
	return strings.ToValidUTF8(message[:keep]+"..."+message[len(message)-keep:], "")
}
