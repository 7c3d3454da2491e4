package image

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

const (
	lossPrefix = meaning.LossPrefix
	// maxLosses is how many losses of a partition are kept. An older one matters only to a coordinator that has stored nothing since.
	maxLosses = 8
	// idleWriteMs is longer than the pause between two writes of an idle controller.
	idleWriteMs = 1000
)

// Loss is an election whose winner may lack the tail of the partition's log, as after a power cut. Coordinators compare their
// state with it (docs/internals/guarantees.md).
type Loss struct {
	Epoch          int32 // the winner's leader epoch
	TimeMs         int64
	NextProducerID int64 // every lower id may have lost records
}

// Losses lists those of one partition, oldest first.
type Losses []Loss

// Last returns the newest loss, or the zero value, which precedes all epochs, times and producer ids.
func (l Losses) Last() Loss {
	if len(l) == 0 {
		return Loss{}
	}
	return l[len(l)-1]
}

// Since returns the losses that happened at or after a time.
func (l Losses) Since(ms int64) Losses {
	for len(l) > 0 && l[0].TimeMs < ms {
		l = l[1:]
	}
	return l
}

// MayBeUndone reports whether a log that has survived these losses up to end may yet come back. One of which nothing is
// left is often on a disk that is not mounted, so coordinators keep their stored positions in it while they can.
func (l Losses) MayBeUndone(end int64) bool { return end == 0 && len(l) < maxLosses }

// Stamp returns the timestamp for a position that is stored at ms. It follows all the losses even if the clock is behind.
func (l Losses) Stamp(ms int64) int64 {
	if len(l) == 0 {
		return ms
	}
	return max(ms, l.Last().TimeMs+1)
}

var noLosses = sorted.New[PartitionID, Losses](PartitionID.Compare)

// HasLosses reports whether any partition has a loss.
func (i *Image) HasLosses() bool { return i.losses.Len() > 0 }

// LostBelow returns the first producer id that was handed out after all losses.
func (i *Image) LostBelow() int64 { return i.lostBelow }

// RetiredBelow returns the lowest producer id that a new producer may get.
func (i *Image) RetiredBelow() int64 { return max(i.lostBelow, i.mirrors.RetiredBelow()) }

// Losses returns the losses of a partition.
func (i *Image) Losses(id PartitionID) Losses {
	l, ok := i.losses.Get(id)
	if ok && l.Last().Epoch > i.Partition(id).LeaderEpoch { // the election is in a later batch, or was never committed
		return l[:len(l)-1]
	}
	return l
}

// LossesOf is Losses for a topic's name.
func (i *Image) LossesOf(topic string, partition int32) Losses {
	if t, ok := i.Topic(topic); ok {
		return i.Losses(PartitionID{t.ID, partition})
	}
	return nil
}

// SumLosses returns a number that rises with each loss in a topic, and is 0 before the first.
func (i *Image) SumLosses(topic string) (sum int64) {
	if i == nil || !i.HasLosses() {
		return 0
	}
	if t, ok := i.Topic(topic); ok {
		for p := range t.Partitions() {
			sum += int64(i.Losses(PartitionID{t.ID, p}).Last().Epoch)
		}
	}
	return sum
}

// AddsLoss reports whether a partition of a topic has a loss that the base lacks.
func (d *Delta) AddsLoss(topic uuid.UUID) bool {
	if !d.next.HasLosses() {
		return false
	}
	for _, p := range d.ChangedPartitions(topic) {
		if id := (PartitionID{topic, p}); d.next.Losses(id).Last() != d.base.Losses(id).Last() {
			return true
		}
	}
	return false
}

// WithLosses returns a controller's records, preceded by a loss for each election among them that leaves its leader recovering.
func (i *Image) WithLosses(recs []records.Versioned, nowMs int64) []records.Versioned {
	if i.latestMs > nowMs { // a machine without a battery for its clock returns from a power cut in the past
		nowMs = i.latestMs + idleWriteMs
	}
	var out []records.Versioned
	for _, v := range recs {
		r, ok := v.Record.(*records.PartitionChangeRecord)
		if !ok || r.Leader < 0 {
			continue
		}
		id := PartitionID{r.TopicID, r.PartitionID}
		p := i.Partition(id)
		if p != nil && r.Leader != p.Leader && (r.LeaderRecoveryState == 1 || p.Recovering && r.LeaderRecoveryState != 0) {
			earlier := i.Losses(id)
			loss := Loss{Epoch: p.LeaderEpoch + 1, TimeMs: earlier.Stamp(nowMs), NextProducerID: i.NextProducerID()}
			// A recovering leader takes no writes, so a clean election in its place loses nothing further.
			clean := slices.Contains(p.ISR, r.Leader) || slices.Contains(p.ELR, r.Leader)
			if p.Recovering && clean && len(earlier) > 0 {
				loss.NextProducerID = earlier.Last().NextProducerID
			}
			out = append(out, encodeLosses(id, slices.Concat(earlier[max(len(earlier)+1-maxLosses, 0):], Losses{loss})))
		}
	}
	if out == nil {
		return recs
	}
	return append(out, recs...)
}

// encodeLosses uses a config of a broker with a negative id, which Apache Kafka keeps and ignores, and no client can change.
// The stored keys are spread over 256 such ids, so that each id has few configs.
func encodeLosses(id PartitionID, losses Losses) records.Versioned {
	fields := make([]string, len(losses))
	for i, l := range losses {
		fields[i] = fmt.Sprintf("%d:%d:%d", l.Epoch, l.TimeMs, l.NextProducerID)
	}
	owner := Resource{ResourceBroker, strconv.Itoa(meaning.FirstLossBroker - int(id.Topic[0]+byte(id.Partition)))}
	return ConfigRecord(owner, fmt.Sprintf("%s%s.%d", lossPrefix, id.Topic, id.Partition), new(strings.Join(fields, ",")))
}

// decodeLosses reports false for any other config.
func decodeLosses(r *records.ConfigRecord) (id PartitionID, losses Losses, ok bool) {
	name, ok := strings.CutPrefix(r.Name, lossPrefix)
	if !ok || r.ResourceType != ResourceBroker || !strings.HasPrefix(r.ResourceName, "-1") || r.Value == nil {
		return id, nil, false
	}
	topic, number, _ := strings.Cut(name, ".")
	partition, err := strconv.ParseUint(number, 10, 31)
	if err != nil || id.Topic.UnmarshalText([]byte(topic)) != nil {
		return id, nil, false
	}
	id.Partition = int32(partition)
	for field := range strings.SplitSeq(*r.Value, ",") {
		var l Loss
		if _, err := fmt.Sscanf(field, "%d:%d:%d", &l.Epoch, &l.TimeMs, &l.NextProducerID); err != nil {
			return id, nil, false
		}
		losses = append(losses, l)
	}
	return id, losses, true
}

func (d *Delta) setLosses(id PartitionID, losses Losses) {
	if d.next.Partition(id) == nil { // Apache Kafka keeps the keys of deleted topics
		return
	}
	sorted.Put(d.openDraft(), &d.next.losses, id, losses)
	d.next.lostBelow = max(d.next.lostBelow, losses.Last().NextProducerID)
}

func (i *Image) writeLosses(sink recordSink) bool {
	for id, losses := range sorted.All(i.losses) {
		if !sink(encodeLosses(id, losses)) {
			return false
		}
	}
	return true
}
