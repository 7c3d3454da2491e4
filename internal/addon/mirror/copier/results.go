package copier

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/addon/mirror/track"
	"weir/internal/common/base/notice"
	"weir/internal/node/metadata/mirror"
)

// receive acts on one partition of a fetch response.
func (f *fetcher) receive(r *track.Result[*member], x exchange) {
	m := r.Owner
	p := m.part
	f.dirty = append(f.dirty, p)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.generation != p.generation {
		return
	}
	p.unwatchLocked()
	if r.Code == kerr.OffsetOutOfRange.Code {
		f.session.Drop(m.key, m)
		p.core.ReceiveOutOfRange(r.Query)
		return
	} else if r.Code != 0 {
		p.failLocked(refusal(r.Code))
		return
	}
	log, err := p.logWithTransactions()
	if err != nil {
		p.failLocked(mirror.Problem{Cause: mirror.Failed, Message: "cannot list the open transactions: " + err.Error()})
		return
	}
	buf := f.o.Buffers.Get()
	step, err := p.core.Receive(x.at, log, track.Response{
		Query: r.Query, Records: r.Records, HighWatermark: r.HighWatermark, LogStart: r.LogStart, AskedAt: x.askedAt,
		Fenced: f.version >= track.TopicIDVersion && m.route.epoch >= 0,
	}, buf)
	f.o.Buffers.Put(buf)
	switch {
	case err != nil:
		p.failLocked(mirror.Problem{Cause: mirror.Corrupt, Message: "the source's response is invalid: " + source.Text(err.Error())})
	case p.core.StopReason().Cause != "":
		p.retryLocked()
	case step.Append != nil || step.SkipTo > 0:
		p.watched = true
		// The next fetch needs a result for the changed log. After a skip it is the same fetch, which a session would leave out.
		f.session.Drop(m.key, m)
		f.write(m, step, log)
	default:
		if p.watched = true; p.core.Verified() && r.HighWatermark == log.End {
			p.backoff.Reset()
		}
	}
	if p.core.DeleteBefore() > log.Start {
		p.c.postpone(p)
	}
}

// write carries out a step. It releases the partition's lock meanwhile.
func (f *fetcher) write(m *member, step track.Step, before track.Log) {
	p := m.part
	p.writing = true
	p.mu.Unlock()
	err := p.write(step, before.End)
	if err == nil && step.SkipTo > before.End && step.Missed {
		notice.Report(f.o.Logger, notice.MirrorGapSkipped, p.replica.Topic(), "partition", p.replica.ID(), "from", before.End, "to", step.SkipTo-1)
	}
	p.mu.Lock()
	p.writing = false
	if err == nil {
		p.core.NoteAppend(p.log().End)
		p.backoff.Reset()
		p.lastWrite = int64(len(step.Append))
		return
	}
	if m.generation != p.generation {
		return
	}
	if problem, lasting := explainWrite(err); lasting {
		p.core.Stop(problem)
		p.retryLocked()
	} else {
		p.failLocked(problem)
	}
}

// readLogStarts asks the source where the logs of the locating members begin.
func (f *fetcher) readLogStarts(ctx context.Context) error {
	const (
		earliest = -2
		version  = 7 // later ones add only lookups in remote storage
	)
	members := f.locating
	f.locating = nil
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = min(version, f.conn.MaxVersion(kmsg.ListOffsets))
	topics, asked := map[string]int{}, map[track.Key]bool{}
	for _, m := range members {
		name := m.replica.Topic()
		k := track.Key{Topic: name, Partition: m.replica.ID()}
		if asked[k] { // a broker refuses a partition that is named twice
			continue
		}
		asked[k] = true
		if _, ok := topics[name]; !ok {
			topics[name], req.Topics = len(req.Topics), append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: name})
		}
		q := kmsg.NewListOffsetsRequestTopicPartition()
		q.Partition, q.CurrentLeaderEpoch, q.Timestamp = m.replica.ID(), m.route.epoch, earliest
		t := &req.Topics[topics[name]]
		t.Partitions = append(t.Partitions, q)
	}
	res, x, err := f.call(ctx, req)
	if err != nil {
		return err
	}
	found := map[track.Key]kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range res.(*kmsg.ListOffsetsResponse).Topics {
		for _, q := range t.Partitions {
			found[track.Key{Topic: t.Topic, Partition: q.Partition}] = q
		}
	}
	for _, m := range members {
		q, ok := found[track.Key{Topic: m.replica.Topic(), Partition: m.replica.ID()}]
		f.dirty = append(f.dirty, m.part)
		m.receiveLogStart(q, ok, x.at)
	}
	return nil
}

func (m *member) receiveLogStart(q kmsg.ListOffsetsResponseTopicPartition, ok bool, now time.Time) {
	p := m.part
	p.mu.Lock()
	defer p.mu.Unlock()
	switch log := p.log(); {
	case m.generation != p.generation || p.core.Next(log).Kind != track.Locate:
	case q.ErrorCode != 0:
		p.failLocked(refusal(q.ErrorCode))
	case !ok || q.Offset < 0:
		p.failLocked(mirror.Problem{Cause: mirror.Corrupt, Message: "the source does not say where its log begins"})
	case !p.core.ReceiveLogStart(now, log, q.Offset) || p.core.StopReason().Cause != "":
		p.retryLocked()
	}
}
