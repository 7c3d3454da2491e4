package wire

import (
	"bytes"
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// layout describes an encoded value well enough to skip it.
type layout struct {
	kind  layoutKind
	size  int      // of a fixedValue; the memory that an element of an arrayValue takes
	parts []layout // the untagged fields of a struct; the element of an array or of a nullable struct
}

type layoutKind uint8

const (
	fixedValue layoutKind = iota
	stringValue
	bytesValue
	arrayValue
	structValue
	nullableValue
)

// requestLayouts is indexed by API key and version. kmsg exports no schema, so the layouts are derived from its encoder, which
// keeps them in step with its decoder.
var requestLayouts = sync.OnceValue(func() [][]layout {
	all := make([][]layout, apis[len(apis)-1].Key+1)
	for api := range APIs() {
		req := kmsg.RequestForKey(api.Key)
		for version := int16(0); req != nil && version <= api.Versions.Max; version++ {
			req.SetVersion(version)
			l, _ := probeLayout(req, reflect.ValueOf(req).Elem())
			all[api.Key] = append(all[api.Key], l)
		}
	}
	return all
})

// message is a request or a response.
type message interface{ AppendTo([]byte) []byte }

// probeLayout finds the layout of v, a part of req that holds its default, by changing it and comparing the encodings. It
// reports false for a field that the version lacks (nothing changes) and for a tagged field (a tag appears with the value).
func probeLayout(req message, v reflect.Value) (layout, bool) {
	t := v.Type()
	if t.Kind() == reflect.Struct {
		l := layout{kind: structValue}
		for i := range t.NumField() {
			if name := t.Field(i).Name; name == "UnknownTags" || name == "Version" && v.Addr().Interface() == any(req) {
				continue
			}
			if field, ok := probeLayout(req, v.Field(i)); ok {
				l.parts = append(l.parts, field)
			}
		}
		return l, len(l.parts) > 0
	}
	defer v.Set(reflect.ValueOf(v.Interface()))
	before := req.AppendTo(nil)
	growth := func() int { return len(req.AppendTo(nil)) - len(before) }
	switch {
	case t.Kind() == reflect.String:
		v.SetString(v.String() + "x")
		return layout{kind: stringValue}, growth() == 1
	case t == reflect.TypeFor[*string]():
		v.Set(reflect.ValueOf(new("x")))
		return layout{kind: stringValue}, growth() == 1
	case t == reflect.TypeFor[[]byte]():
		v.SetBytes([]byte{1})
		return layout{kind: bytesValue}, growth() == 1
	case t.Kind() == reflect.Pointer:
		v.Set(newDefault(t.Elem()))
		elem, ok := probeLayout(req, v.Elem())
		return layout{kind: nullableValue, parts: []layout{elem}}, ok
	case t.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, newDefault(t.Elem()).Elem()))
		one := growth()
		elem, _ := probeLayout(req, v.Index(0))
		v.Set(reflect.Append(v, v.Index(0)))
		return layout{kind: arrayValue, size: int(t.Elem().Size()), parts: []layout{elem}}, one > 0 && growth() == 2*one
	case t.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() ^ 1)
	case v.CanUint():
		v.SetUint(v.Uint() ^ 1)
	case v.CanFloat():
		v.SetFloat(v.Float() + 1)
	default: // a UUID
		v.Index(0).SetUint(1)
	}
	return layout{kind: fixedValue, size: int(t.Size())}, growth() == 0 && !bytes.Equal(before, req.AppendTo(nil))
}

// newDefault returns a pointer to a t that holds the protocol's defaults.
func newDefault(t reflect.Type) reflect.Value {
	p := reflect.New(t)
	if d, ok := p.Interface().(interface{ Default() }); ok {
		d.Default()
	}
	return p
}
