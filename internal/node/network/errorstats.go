package network

import (
	"cmp"
	"iter"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// The error codes that are counted: -1 is UNKNOWN_SERVER_ERROR, and Kafka's highest is far below the maximum.
const (
	minErrorCode = -1
	maxErrorCode = 254
)

type codeCounts [maxErrorCode - minErrorCode + 1]atomic.Int64

// ErrorStats counts the error codes in responses by API, at every level: a response with three failed partitions counts three times.
// It allocates only for the first response of a type and the first error of an API.
type ErrorStats struct {
	enabled atomic.Bool
	codes   ErrorCodes
	apis    [maxKey]atomic.Pointer[codeCounts]
}

// Enable starts counting.
func (s *ErrorStats) Enable() { s.enabled.Store(true) }

// Counts yields each code that responses of an API have had, and how often.
func (s *ErrorStats) Counts(key int16) iter.Seq2[int16, int64] {
	return func(yield func(int16, int64) bool) {
		counts := s.apis[key].Load()
		for i := 0; counts != nil && i < len(counts); i++ {
			if n := counts[i].Load(); n > 0 && !yield(int16(i+minErrorCode), n) {
				return
			}
		}
	}
}

func (s *ErrorStats) add(key, code int16) {
	if !s.enabled.Load() {
		return
	}
	if code < minErrorCode || code > maxErrorCode {
		code = minErrorCode
	}
	if s.apis[key].Load() == nil {
		s.apis[key].CompareAndSwap(nil, new(codeCounts))
	}
	s.apis[key].Load()[code-minErrorCode].Add(1)
}

func (s *ErrorStats) countFetch(r *wire.FetchResponse) (first int16) {
	if r.Uncounted {
		return 0
	}
	return s.count(int16(kmsg.Fetch), r)
}

// count returns the response's first error code, or 0, even before Enable.
func (s *ErrorStats) count(key int16, response any) (first int16) {
	s.codes.Visit(response, func(code int16) {
		first = cmp.Or(first, code)
		s.add(key, code)
	})
	return first
}

// ErrorCodes finds the error codes in responses of any type. It is safe for concurrent use.
type ErrorCodes struct {
	layouts sync.Map // reflect.Type to *errorLayout
}

// Visit calls visit with each code other than 0, at every level of a response.
func (e *ErrorCodes) Visit(response any, visit func(code int16)) {
	switch res := response.(type) { // the most frequent and the largest responses avoid reflection
	case *kmsg.ProduceResponse:
		for i := range res.Topics {
			for j := range res.Topics[i].Partitions {
				visitError(res.Topics[i].Partitions[j].ErrorCode, visit)
			}
		}
	case *wire.FetchResponse:
		visitError(res.ErrorCode, visit)
		for i := range res.Topics {
			for j := range res.Topics[i].Partitions {
				visitError(res.Topics[i].Partitions[j].ErrorCode, visit)
			}
		}
	case *kmsg.MetadataResponse:
		visitError(res.ErrorCode, visit)
		for i := range res.Topics {
			visitError(res.Topics[i].ErrorCode, visit)
			for j := range res.Topics[i].Partitions {
				visitError(res.Topics[i].Partitions[j].ErrorCode, visit)
			}
		}
	default:
		e.visitByReflection(response, visit)
	}
}

func (e *ErrorCodes) visitByReflection(response any, visit func(code int16)) {
	v := reflect.Indirect(reflect.ValueOf(response))
	layout, ok := e.layouts.Load(v.Type())
	if !ok {
		layout, _ = e.layouts.LoadOrStore(v.Type(), findErrorCodes(v.Type()))
	}
	layout.(*errorLayout).walk(v, visit)
}

func visitError(code int16, visit func(code int16)) {
	if code != 0 {
		visit(code)
	}
}

// errorLayout lists the fields of a struct that are error codes, and those that are arrays of structs with error codes.
type errorLayout struct {
	codes  []int
	arrays []errorArray
}

type errorArray struct {
	field   int
	element *errorLayout
}

func findErrorCodes(t reflect.Type) *errorLayout {
	l := new(errorLayout)
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		switch f := t.Field(i); {
		case f.Name == "ErrorCode" && f.Type.Kind() == reflect.Int16:
			l.codes = append(l.codes, i)
		case f.Type.Kind() == reflect.Slice:
			if e := findErrorCodes(f.Type.Elem()); len(e.codes)+len(e.arrays) > 0 {
				l.arrays = append(l.arrays, errorArray{i, e})
			}
		}
	}
	return l
}

func (l *errorLayout) walk(v reflect.Value, visit func(code int16)) {
	for _, i := range l.codes {
		if code := int16(v.Field(i).Int()); code != 0 {
			visit(code)
		}
	}
	for _, a := range l.arrays {
		array := v.Field(a.field)
		for i := range array.Len() {
			a.element.walk(array.Index(i), visit)
		}
	}
}
