package brokers

import (
	"slices"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

// subject is what a form moves: a partition, or a whole topic.
type subject struct {
	topic     *topics.Topic
	partition *admin.Partition // nil for the topic
}

func loadSubject(r *web.Request) (subject, error) {
	t, err := topics.Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil || r.Value("partition") == "" {
		return subject{topic: t}, err
	}
	p, err := t.Partition(r.Value("partition"))
	return subject{t, &p}, err
}

func loadPartition(r *web.Request) (subject, error) {
	what, err := loadSubject(r)
	if err == nil && what.partition == nil {
		err = web.Invalid("The address lacks the number of a partition.")
	}
	return what, err
}

func (s subject) String() string {
	if s.partition == nil {
		return s.topic.Name
	}
	return s.partition.String()
}

func (s subject) url() string {
	if s.partition == nil {
		return s.topic.URL()
	}
	return web.PartitionURL(s.topic.Name, s.partition.ID)
}

func (s subject) isMoving(in *watch.Snapshot) bool {
	if s.partition == nil {
		return false // the plan names the partitions that are in the way
	}
	_, moving := in.Reassignment(*s.partition)
	return moving && watch.MayBeMoving(*s.partition)
}

func (s subject) listPartitions() []admin.Partition {
	if s.partition == nil {
		return s.topic.Partitions
	}
	return []admin.Partition{*s.partition}
}

func (s subject) countReplicas(broker int32) (n int) {
	for _, p := range s.listPartitions() {
		if slices.Contains(p.Replicas, broker) {
			n++
		}
	}
	return n
}
