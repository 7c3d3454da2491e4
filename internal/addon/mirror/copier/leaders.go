package copier

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/mirror"
)

// maxWitnesses is how many of the source's brokers are asked who leads a partition that is being drained.
const maxWitnesses = 3

// leaders is a Metadata response by topic.
type leaders map[string]topicLeaders

type topicLeaders struct {
	code       int16
	partitions map[int32]route
}

func leadersOf(m *kmsg.MetadataResponse) leaders {
	// Versions 7 and 8 have epochs too, but those brokers report stale ones during a reassignment, and then refuse every fetch.
	const epochVersion = 9
	all := make(leaders, len(m.Topics))
	for _, t := range m.Topics {
		if t.Topic == nil {
			continue
		}
		routes := make(map[int32]route, len(t.Partitions))
		for _, p := range t.Partitions {
			to := route{leader: p.Leader, epoch: -1, id: t.TopicID}
			if m.Version >= epochVersion {
				to.epoch = max(p.LeaderEpoch, -1)
			}
			routes[p.Partition] = to
		}
		all[*t.Topic] = topicLeaders{t.ErrorCode, routes}
	}
	return all
}

func (all leaders) find(topic string, partition int32) (route, mirror.Problem) {
	t := all[topic]
	to, ok := t.partitions[partition]
	switch {
	case t.code != 0:
		return route{}, refusal(t.code)
	case !ok:
		return route{}, refusal(kerr.UnknownTopicOrPartition.Code)
	case to.leader < 0:
		return route{}, mirror.Problem{Cause: mirror.Unreachable, Message: "the partition has no leader at the source"}
	}
	return to, mirror.Problem{}
}

func (l *link) describe(ctx context.Context, topics []string) (leaders, error) {
	if o := &l.c.o; l.client == nil {
		dial, err := o.Connect(l.source)
		if err != nil {
			return nil, err
		}
		l.client = source.New(source.Options{
			Bootstrap: l.source.Bootstrap(), Dial: dial, ClusterID: l.clusterID, OwnClusterID: o.ClusterID, Timeout: o.Timeout, Clock: o.Clock,
		})
	}
	m, err := l.client.Metadata(ctx, topics)
	if err != nil {
		return nil, err
	}
	return leadersOf(m), nil
}

// askWitnesses returns the views of a majority of some brokers. A deposed leader that does not know it would show no lag.
func (l *link) askWitnesses(ctx context.Context, topics []string) ([]leaders, error) {
	brokers := l.client.Brokers()
	brokers = brokers[:min(len(brokers), maxWitnesses)]
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	responses := make(chan *kmsg.MetadataResponse, len(brokers))
	for _, broker := range brokers {
		l.c.start(func() {
			res, _ := l.client.Do(ctx, broker, source.NewMetadataRequest(topics)) // a failure counts as no response
			m, _ := res.(*kmsg.MetadataResponse)
			responses <- m
		})
	}
	var views []leaders
	for range brokers {
		if m, _ := clock.Receive(ctx, l.c.o.Clock, responses, nil); m != nil {
			if views = append(views, leadersOf(m)); 2*len(views) > len(brokers) {
				return views, nil
			}
		}
	}
	return nil, errors.New("too few of the source's brokers respond to confirm who leads the partition")
}

// confirmRoute returns a route unless a witness knows a newer one, or differs where epochs cannot decide.
func confirmRoute(to route, witnesses []leaders, topic string, partition int32) (route, mirror.Problem) {
	for _, w := range witnesses {
		other, problem := w.find(topic, partition)
		switch {
		case problem.Cause != "":
			return route{}, problem
		case other.id != to.id || other.leader != to.leader && (other.epoch < 0 || to.epoch < 0):
			return route{}, mirror.Problem{Cause: mirror.Failed, Message: "the source's brokers disagree on who leads the partition"}
		case other.epoch > to.epoch:
			to = other
		}
	}
	return to, mirror.Problem{}
}
