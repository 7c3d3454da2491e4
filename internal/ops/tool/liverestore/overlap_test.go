package liverestore

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin/client"
)

func TestChangesOverlapAndARefusalStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, items := &session{}, []int{1, 2, 3}
		var begun sync.WaitGroup
		begun.Add(len(items))
		made, err := changeEach(s, items, strconv.Itoa, func(item int) error {
			begun.Done()
			begun.Wait()
			if item == 2 {
				return client.Refused(kerr.PolicyViolation.Code, nil)
			}
			return nil
		})
		if err != nil || !slices.Equal(made, []int{1, 3}) || len(s.refused) != 1 {
			t.Errorf("made %v, refused %v, error %v", made, s.refused, err)
		}
	})
}
