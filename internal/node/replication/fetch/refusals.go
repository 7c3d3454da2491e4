package fetch

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// noteRefusals records which partitions the leader no longer serves. A transfer waits for that.
func (f *fetcher) noteRefusals(res *kmsg.FetchResponse) {
	for i := range res.Topics {
		t := &res.Topics[i]
		for j := range t.Partitions {
			row := &t.Partitions[j]
			// A leader that does not know the epoch yet is still going to lead in it.
			refused := row.ErrorCode != 0 && row.ErrorCode != kerr.UnknownLeaderEpoch.Code
			p := f.parts[image.PartitionID{Topic: t.TopicID, Partition: row.Partition}]
			if p != nil && p.refused != refused {
				p.refused = refused
				f.all.publishRefusal(f, p)
			}
		}
	}
}

func (f *Fetchers) publishRefusal(from *fetcher, p *copied) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.following[replicaKey(p.replica)]
	if x != nil && x.fetcher == from && x.replica == p.replica && x.epoch == p.epoch {
		x.refused = p.refused
	}
}

// IsServed reports whether a follower can expect more records from its leader.
func (f *Fetchers) IsServed(r *partition.Replica) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.following[replicaKey(r)]
	return x != nil && !x.refused && !x.fetcher.failing.Load()
}
