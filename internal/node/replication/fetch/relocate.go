package fetch

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/follower"
	"weir/internal/node/replication/partition"
)

// inquiry is a series of requests to the leader about one partition that is astray.
type inquiry interface {
	replica() *partition.Replica
	request(f *fetcher) kmsg.Request
	// take is given the response, or why there is none. Unless there is more to ask, it ends the partition's action.
	take(f *fetcher, res kmsg.Response, err error) (more bool)
}

// relocation finds a place within the leader's log for a partition whose own is
// outside of it: where the leader's log ends, if that is before ours, as after an unclean election; else where it begins, if
// all that would come next here is gone there.
type relocation struct {
	action follower.Action
	part   *copied
	end    int64 // the leader's log end, -1 until it was told
}

// The leader is asked for its log's end first, then for its start, as ListOffsets
// calls them.
const (
	askEnd   int64 = -1
	askStart int64 = -2
)

func (x *relocation) replica() *partition.Replica { return x.part.replica }

// request asks the leader for its log's end, or its start once that is known.
func (x *relocation) request(f *fetcher) kmsg.Request {
	if x.end >= 0 {
		return f.listOffsets(x.part, askStart)
	}
	return f.listOffsets(x.part, askEnd)
}

func (f *fetcher) listOffsets(p *copied, timestamp int64) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.SetVersion(f.host.Image().Features().ListOffsetsVersion())
	req.ReplicaID = f.o.NodeID
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = p.replica.Topic()
	rp := kmsg.NewListOffsetsRequestTopicPartition()
	rp.Partition, rp.CurrentLeaderEpoch, rp.Timestamp = p.replica.ID(), p.epoch, timestamp
	t.Partitions = append(t.Partitions, rp)
	req.Topics = append(req.Topics, t)
	return req
}

// placed takes the answer about the first partition that is astray, or that there is
// none. It stays the first while there is more to ask.
func (f *fetcher) placed(res kmsg.Response, err error) {
	first := f.astray[0]
	more := false
	f.write(first.replica(), func() { more = first.take(f, res, err) })
	if !more {
		f.astray = f.astray[1:]
	}
}

func (x *relocation) take(f *fetcher, res kmsg.Response, err error) (more bool) {
	var offset int64
	if err == nil {
		offset, err = offsetIn(res.(*kmsg.ListOffsetsResponse))
	}
	var at partition.Place
	var lost int64
	end := x.part.replica.Log().LogEnd()
	if err == nil {
		if at, lost, more, err = f.place(x, offset); more {
			return true
		}
	}
	f.done(x.action, x.part, at, err, cut{end, lost})
	return false
}

// place moves the log as what the leader told demands; more: it does not yet.
func (f *fetcher) place(x *relocation, told int64) (at partition.Place, lost int64, more bool, err error) {
	r, epoch := x.part.replica, x.part.epoch
	ours := r.Log().LogEnd()
	switch {
	case x.end < 0 && told < ours:
		f.o.Logger.Warn("this replica has more than its leader: truncating",
			"partition", r.String(), "leader", f.key.leader, "log_end", ours, "to", told)
		at, lost, err = r.TruncateTo(epoch, told)
	case x.end < 0:
		x.end = told
		return at, 0, true, nil
	case told <= ours:
		at, lost, err = r.TruncateTo(epoch, ours) // nothing to cut: fetch on
	default:
		f.o.Logger.Info("the leader's log begins after the end of this replica's: truncating fully and starting there",
			"partition", r.String(), "leader", f.key.leader, "log_end", ours, "start", told)
		at, lost, err = r.StartAt(epoch, told)
	}
	return at, lost, false, err
}

func offsetIn(res *kmsg.ListOffsetsResponse) (int64, error) {
	if len(res.Topics) != 1 || len(res.Topics[0].Partitions) != 1 {
		return 0, errors.New("the leader's response to ListOffsets names another partition")
	}
	got := res.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}
