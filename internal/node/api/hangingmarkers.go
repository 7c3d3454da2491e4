package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

// Replica implements txns.Leaders.
func (w *Markers) Replica(id image.PartitionID) (*partition.Replica, error) {
	return w.Replicas.Replica(id.Topic, id.Partition)
}

// EndOpen implements txns.Leaders. The marker keeps both epochs, as an administrator's abort does.
func (w *Markers) EndOpen(ctx context.Context, r *partition.Replica, p *producer.Producer, commit bool) error {
	m := kmsg.WriteTxnMarkersRequestMarker{ProducerID: p.ID, ProducerEpoch: p.Epoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0), Committed: commit}
	var code int16
	if wait := w.appendMarker(r, &m, p.Guard(), &code); wait != nil {
		w.wait(ctx, []markerWait{*wait})
	}
	return kerr.ErrorForCode(code)
}

// commitsLaterTxn reports whether a commit marker belongs to a later transaction than the one that is open in a partition.
// Before version 2 of the request, a marker does not say whether it has raised the epoch.
func commitsLaterTxn(r *partition.Replica, m *kmsg.WriteTxnMarkersRequestMarker, requestVersion int16) bool {
	epoch := m.ProducerEpoch
	if m.TransactionVersion >= 2 || requestVersion < 2 {
		epoch--
	}
	p, _ := r.Log().Producers().Get(m.ProducerID)
	return m.Committed && p.InTxn() && p.Epoch >= 0 && p.Epoch < epoch
}
