package groupruntime

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/batch"
)

// keyTypes returns the types of the records from an offset on, negated for tombstones.
func (r *rig) keyTypes(from int64) (types []int) {
	r.Helper()
	check := func(err error) {
		if err != nil {
			r.Fatal(err)
		}
	}
	log := r.replica(0).Log()
	read, err := log.Read(from, 1<<20, log.LogEnd(), true)
	check(err)
	defer read.Release()
	var raw []byte
	for _, region := range read.Regions {
		raw, err = region.AppendTo(raw)
		check(err)
	}
	for len(raw) > 0 {
		var e batch.Entry
		e, raw, err = batch.NextEntry(raw)
		check(err)
		for rec, err := range e.Records(new(batch.Buffers)) {
			check(err)
			kind := int(rec.Key[1])
			if rec.Value == nil {
				kind = -kind
			}
			types = append(types, kind)
		}
	}
	return types
}

func TestShareGroupKeepsItsID(t *testing.T) {
	inRig(t, func(r *rig) {
		r.consumers()
		key := []byte{0, 11, 0, 1, 'g'}
		r.storeRaw(key, []byte{0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0})
		r.lead(1)
		if m := <-r.beat(0, ""); m.ErrorCode != kerr.GroupIDNotFound.Code {
			r.Errorf("consumer heartbeat: %+v", m)
		}
		if m := <-r.join(""); m.ErrorCode != kerr.InconsistentGroupProtocol.Code {
			r.Errorf("join: %+v", m)
		}
		if err := r.commit(1); !errors.Is(err, kerr.GroupIDNotFound) {
			r.Errorf("commit: %v", err)
		}
		if r.replica(0).Log().LogEnd() != 1 {
			r.Errorf("written: %v", r.keyTypes(1))
		}
		r.storeRaw(key, nil)
		r.lead(1)
		if m := <-r.beat(0, ""); m.ErrorCode != 0 {
			r.Errorf("consumer heartbeat after the share group's deletion: %+v", m)
		}
	})
}
