package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// LogDirs is a broker's description of its log directories.
type LogDirs = *kmsg.DescribeLogDirsResponse

// ReadLogDirs describes a broker's log directories with the given partitions of each topic, or with all for nil.
// A refusal returns the response as well as the error; the response is nil if none arrived.
func ReadLogDirs(ctx context.Context, c *client.Client, broker int32, only map[string][]int32) (LogDirs, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	if only != nil {
		req.Topics = []kmsg.DescribeLogDirsRequestTopic{} // null would mean all
	}
	for topic, partitions := range only {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: partitions})
	}
	return client.SendTo[LogDirs](ctx, c, "describeLogDirs", broker, req)
}

// MoveToDir starts moving a broker's replica to a log directory. Naming the current one cancels such a move.
func MoveToDir(ctx context.Context, c *client.Client, p client.Partition, broker int32, dir string) error {
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}
	_, err := client.SendWhole[kmsg.Response](ctx, c, "alterReplicaLogDirs", broker, req)
	return err
}

// AddDirs records the directories that the broker has described.
func (b *Broker) AddDirs(resp LogDirs) {
	for _, d := range resp.Dirs {
		dir := Dir{Path: d.Dir, Total: max(0, d.TotalBytes), Free: max(0, d.UsableBytes), Cordoned: d.IsCordoned}
		dir.Stalled = d.ErrorCode == kerr.RequestTimedOut.Code
		if err := client.Refused(d.ErrorCode, nil); err != nil && !dir.Stalled {
			dir.Error = err.Error()
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				dir.Receiving = dir.Receiving || p.IsFuture
			}
		}
		b.Dirs = append(b.Dirs, dir)
	}
}

// Unusable reports whether the directory explains why replicas are offline or out of sync.
func (d Dir) Unusable() bool { return d.Error != "" || d.Stalled || d.Total > 0 && d.Free == 0 }
