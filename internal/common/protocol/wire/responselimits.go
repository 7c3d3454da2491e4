package wire

import (
	"fmt"
	"math"
	"reflect"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// taggedByteMemory is what one byte of a tagged field may take once decoded: it can count as one element of an array of structs.
const taggedByteMemory = 64

// responseLayouts is indexed by API key and version. A client uses few of them, so each is derived at its first use.
var responseLayouts = sync.OnceValue(func() [][]func() layout {
	all := make([][]func() layout, apis[len(apis)-1].Key+1)
	for api := range APIs() {
		for version := range api.Versions.Max + 1 {
			all[api.Key] = append(all[api.Key], sync.OnceValue(func() layout {
				res := kmsg.ResponseForKey(api.Key)
				res.SetVersion(version)
				l, _ := probeLayout(res, reflect.ValueOf(res).Elem())
				return l
			}))
		}
	}
	return all
})

// CheckResponse refuses a response body that is cut short, or whose arrays would take more than limit bytes once decoded.
// It allocates nothing. res supplies the API and the version.
func CheckResponse(res kmsg.Response, body []byte, limit int) error {
	key, version := res.Key(), res.GetVersion()
	if r, ok := Supported(key); !ok || version < r.Min || version > r.Max {
		return &UnsupportedVersionError{key, version}
	}
	s := scanner{rest: body, flexible: res.IsFlexible(), limit: math.MaxInt}
	l := responseLayouts()[key][version]()
	if s.skipValue(&l); s.err == nil && s.memory > limit {
		s.err = fmt.Errorf("its entries would take more than %d MiB", limit>>20)
	}
	if s.err != nil {
		return fmt.Errorf("%s v%d: %w", Name(key), version, s.err)
	}
	return nil
}
