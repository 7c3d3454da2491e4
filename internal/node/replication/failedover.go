package replication

import (
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
)

// MirrorFailedOver reports which transactions a failover has aborted in the partitions of a topic that this broker leads, so that
// a repeated command can still list them. It leaves out a partition whose local log no longer shows that.
func (m *Manager) MirrorFailedOver(topic uuid.UUID) (list []mirror.Status) {
	img := m.image.Load()
	if img == nil {
		return nil
	}
	state := img.Mirrors().Topic(topic)
	t, ok := img.TopicByID(topic)
	if !ok || state == nil || state.State != mirror.Ended || state.How != mirror.Failover {
		return nil
	}
	for id, p := range t.Partitions() {
		r, err := m.Replica(topic, id)
		if err != nil || p.Leader != m.o.NodeID || int(id) >= len(state.Cuts) || r.Log().LocalStart() > state.Cuts[id].Offset {
			continue
		}
		status := mirror.Status{
			Topic: t.Name, TopicID: topic, Partition: id, LeaderEpoch: p.LeaderEpoch, Counter: state.Counter, State: state.State,
			End: state.Cuts[id].Offset, SourceStart: -1, SourceEnd: -1, ContactAgeMs: -1, LagMs: -1,
		}
		if status.Open, err = mirrored.Of(r).AbortedAtCut(); err != nil {
			status.Retry = mirror.Problem{Cause: mirror.Failed, Message: "cannot list the aborted transactions: " + err.Error()}
		}
		status.Done = err == nil
		list = append(list, status)
	}
	return list
}
