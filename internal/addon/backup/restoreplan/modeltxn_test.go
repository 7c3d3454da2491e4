package restoreplan

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
)

const noProducer = -1

var commitKey = records.EndTxn{Commit: true}.ControlKey()

// isOpen reports whether a producer has a transaction without a marker.
func (l modelLog) isOpen(producer int64) bool {
	for _, b := range slices.Backward(l.batches) {
		if b.producer == producer {
			return b.marker == nil
		}
	}
	return false
}

// stepTransaction lets one of two producers write records or end its transaction. The broker's clock dates a marker.
func (m *model) stepTransaction(name string, partition int, b modelBatch) {
	b.producer = m.random.Int64N(2)
	if m.state[name].logs[partition].isOpen(b.producer) && m.random.IntN(3) > 0 {
		b = modelBatch{count: 1, producer: b.producer, marker: &records.EndTxn{Commit: m.random.IntN(3) > 0}}
	}
	m.append(name, partition, b)
}

// A marker is lost, and its producer ends another transaction, too rarely among all the other changes.
func TestUntilAgreesWithAModelOfTrimmedTransactions(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newModel(t, seed)
			m.create("t", 1)
			l := &m.state["t"].logs[0]
			var moments []modelPoint
			for range 4 {
				for range 10 {
					m.stepTransaction("t", 0, modelBatch{count: 2})
					m.now = m.now.Add(modelStep)
				}
				moments = append(moments, modelPoint{taken: m.now.Add(-modelStep / 2), state: m.state.clone()})
				l.start = max(l.start, l.end-m.random.Int64N(20))
				m.backUp(0)
				m.now = m.now.Add(modelStep)
			}
			for _, moment := range moments {
				m.checkMoment(moment)
			}
		})
	}
}

func (l modelLog) findBatch(offset int64) (modelBatch, bool) {
	i := slices.IndexFunc(l.batches, func(b modelBatch) bool { return b.base <= offset && offset < b.base+b.count })
	if i < 0 {
		return modelBatch{}, false
	}
	return l.batches[i], true
}

// isAdded reports whether a record is a marker that the cluster has not written.
func (l modelLog) isAdded(r readRecord) bool {
	b, exists := l.findBatch(r.Offset)
	isOwn := exists && b.marker != nil && b.producer == r.producer && b.written.UnixMilli() == r.Timestamp
	return r.isMarker && !isOwn
}

// checkOutcomes requires that each restored transaction ends with its own marker, or without that with an abort.
func (v verdict) checkOutcomes(name string, source modelLog, restored []readRecord) {
	for i, r := range restored {
		if r.producer == noProducer || r.isMarker {
			continue
		}
		end := slices.IndexFunc(restored[i:], func(m readRecord) bool { return m.isMarker && m.producer == r.producer })
		v.require(end >= 0, "the transaction at offset %d of %s ends", r.Offset, name)
		got := restored[i+end]
		own := slices.IndexFunc(source.batches, func(b modelBatch) bool {
			return b.base > r.Offset && b.producer == r.producer && b.marker != nil
		})
		if source.isAdded(got) {
			v.require(!bytes.Equal(got.Key, commitKey), "the added marker at offset %d of %s aborts", got.Offset, name)
			isBack := func(m readRecord) bool { return m.Offset == source.batches[own].base && !source.isAdded(m) }
			hasOwn := own >= 0 && slices.ContainsFunc(restored, isBack)
			mayBeLost := got.Offset < source.start && v.isNamed(lacksRecords, name) // for all that the points show
			v.require(!hasOwn || mayBeLost, "offset %d of %s keeps its marker", r.Offset, name)
		} else {
			v.require(got.Offset == source.batches[own].base, "offset %d of %s has no other's marker", r.Offset, name)
		}
	}
}

func (b modelBatch) buildOptions() batch.Options {
	o := batch.NewOptions()
	o.BaseOffset = b.base
	o.Control = b.marker != nil
	if b.producer != noProducer {
		o.Transactional = true
		o.ProducerID = b.producer
		o.ProducerEpoch = 0
	}
	return o
}
