package metalog

import (
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
)

// checkLineage returns a *HistoryError when a downloaded snapshot cannot have grown out of this log. A snapshot has
// no batch in common with the log, so the states are compared.
func (l *Log) checkLineage(in *install) error {
	l.mu.Lock()
	committed, latest, epoch := l.committedEnd(), l.latest(), l.core.State().Epoch
	l.mu.Unlock()
	if committed == 0 || in.id.Offset < committed {
		return nil
	}
	theirs, err := l.imageOf(l.partPath(in.id), in.id)
	if err != nil {
		return err
	}
	ours, from := image.New(), int64(0)
	if latest != nil {
		from = latest.Offset
		if ours, err = l.imageOf(l.path(*latest), *latest); err != nil {
			return err
		}
	}
	if ours, err = l.replay(ours, from, committed); err != nil {
		return err
	}
	appended, err := l.replay(ours, committed, l.store.LogEnd())
	if err != nil {
		return err
	}
	evidence := contradiction(ours.Visible(), theirs)
	if evidence == "" && appended.NumTopics() > 0 && !related(ours, theirs) && !related(appended, theirs) {
		evidence = "has no topic, registration or log directory in common with this node's metadata"
	}
	if evidence == "" {
		return nil
	}
	return &HistoryError{Dir: l.dir, Leader: kraft.LeaderAndEpoch{ID: in.leader, Epoch: epoch}, Evidence: "the leader's snapshot " + evidence}
}

// contradiction says what no sequence of records could have changed between two states; "" when there is nothing.
func contradiction(earlier, later *image.Image) string {
	ours := earlier.Configs(image.ResourceBroker, "")[config.KeyAdoptedExport]
	if theirs := later.Configs(image.ResourceBroker, "")[config.KeyAdoptedExport]; ours != "" && theirs != "" && ours != theirs {
		return fmt.Sprintf("began with the ZooKeeper export or restore plan %s, this node's metadata with %s", config.OneLine(theirs), config.OneLine(ours))
	}
	for b := range later.Brokers() {
		// A broker epoch is the offset of the registration.
		was, ok := earlier.Broker(b.ID)
		if b.Epoch <= earlier.Provenance.Offset && (!ok || was.Epoch != b.Epoch || was.Incarnation != b.Incarnation) {
			return fmt.Sprintf("has a registration of broker %d from offset %d that this node does not have", b.ID, b.Epoch)
		}
	}
	if later.NextProducerID() < earlier.NextProducerID() {
		return fmt.Sprintf("has allocated %d producer ids, this node's metadata %d", later.NextProducerID(), earlier.NextProducerID())
	}
	return ""
}

// related reports whether two states share a random id. Within one history at least this node's own registration stays
// while it is away.
func related(a, b *image.Image) bool {
	for t := range a.Topics() {
		if _, ok := b.TopicByID(t.ID); ok {
			return true
		}
	}
	for x := range a.Brokers() {
		y, ok := b.Broker(x.ID)
		if ok && (x.Incarnation == y.Incarnation || slices.ContainsFunc(x.Dirs, func(d uuid.UUID) bool { return slices.Contains(y.Dirs, d) })) {
			return true
		}
	}
	for x := range a.Controllers() {
		if y, ok := b.Controller(x.ID); ok && x.Incarnation == y.Incarnation {
			return true
		}
	}
	return false
}

// imageOf loads a snapshot file.
func (l *Log) imageOf(path string, id kraft.Position) (*image.Image, error) {
	var recs []records.Versioned
	if _, err := readFile(l.o.FS, path, id.Offset-1, func(r records.Versioned) bool {
		recs = append(recs, r)
		return true
	}); err != nil {
		return nil, err
	}
	img, err := applyAll(image.New(), recs, id)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", path, err)
	}
	return img, nil
}

// replay applies the log's batches between two offsets.
func (l *Log) replay(img *image.Image, from, to int64) (*image.Image, error) {
	for b, err := range l.batchesBetween(from, to) {
		if err != nil {
			return nil, err
		}
		if b.IsControl() {
			continue
		}
		recs, err := parse(b, &l.buf)
		if err == nil {
			img, err = applyAll(img, recs, endOf(b))
		}
		if err != nil {
			return nil, l.corruptAt(b.BaseOffset(), err)
		}
	}
	return img, nil
}

func applyAll(img *image.Image, recs []records.Versioned, end kraft.Position) (*image.Image, error) {
	d := image.NewDelta(img)
	for _, r := range recs {
		if err := d.Replay(r); err != nil {
			return nil, err
		}
	}
	return d.Apply(image.Provenance{Offset: end.Offset - 1, Epoch: end.Epoch}), nil
}
