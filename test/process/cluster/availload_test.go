package cluster

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// createPlaced creates a topic with given replicas.
func createPlaced(ctx context.Context, client *kgo.Client, name string, replicas [][]int32, configs map[string]*string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 20_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	for i, list := range replicas {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), list
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
	}
	for k, v := range configs {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = k, v
		t.Configs = append(t.Configs, c)
	}
	req.Topics = append(req.Topics, t)
	res, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(res.Topics[0].ErrorCode); err != nil {
		return fmt.Errorf("%w: %s", err, message(res.Topics[0].ErrorMessage))
	}
	return nil
}

func message(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// replicatedLoad is a load whose replicas are compared too.
type replicatedLoad struct {
	*load.Load
	s *cast
}

// burden starts idempotent producers on a new topic with RF 3 and min.insync.replicas=2.
func (s *cast) burden(t *testing.T, name string, partitions int32) *replicatedLoad {
	t.Helper()
	s.topic(t, name, partitions, 3, "min.insync.replicas=2")
	return s.burdenOn(t, name, partitions)
}

func (s *cast) burdenOn(t *testing.T, name string, partitions int32) *replicatedLoad {
	t.Helper()
	return s.startLoad(t, load.Config{Topic: name, Partitions: partitions, Batch: 5, Interval: time.Duration(partitions) * 5 * time.Millisecond})
}

// startLoad adds the cluster's client options to c and starts it.
func (s *cast) startLoad(t *testing.T, c load.Config) *replicatedLoad {
	// franz-go dials a frozen broker once for each queued request.
	// The TLS dialer ignores the dial timeout in prompt, so it gets the same one here.
	login := s.Secured.ClientOptionsTimeout(testnode.AdminUser, 2*time.Second)
	limits := []kgo.Opt{kgo.MaxBufferedRecords(1000), kgo.StopProducerOnDataLossDetected()}
	c.Client = slices.Concat(s.client.Opts(), login, limits, c.Client)
	c.Patience, c.RetryReads = cmp.Or(c.Patience, time.Minute), true
	return &replicatedLoad{load.Start(t, c), s}
}

// settle waits for full ISRs, verifies the topic, and compares its replicas.
func (l *replicatedLoad) settle(t *testing.T) {
	t.Helper()
	l.s.full(t, l.Topic)
	l.Verify(t)
	l.s.equal(t, l.Topic, l.Partitions)
}

// end stops the producers and looks at everything a last time.
func (l *replicatedLoad) end(t *testing.T) {
	t.Helper()
	l.Stop(t)
	l.settle(t)
}

// equal compares the batches in the files of all replicas, as far as the shortest reaches. Segments may be cut at
// different places; batches may not.
func (s *cast) equal(t *testing.T, topic string, partitions int32) {
	t.Helper()
	for p := range partitions {
		var first []byte
		var of int32
		for _, n := range s.brokers() {
			have, err := batches(n, topic, p)
			if err != nil {
				t.Error(err)
			}
			if have == nil {
				continue
			}
			size := min(len(first), len(have))
			if first != nil && !bytes.Equal(first[:size], have[:size]) {
				at := 0
				for first[at] == have[at] {
					at++
				}
				t.Errorf("%s-%d: nodes %d and %d differ from byte %d of %d on", topic, p, of, n.ID, at, size)
			}
			if first == nil || len(have) < len(first) {
				first, of = have, n.ID
			}
		}
	}
}

// batches is what the segments of one replica hold, one after the other; nil where there is no replica.
func batches(n *testnode.Node, topic string, partition int32) ([]byte, error) {
	var out []byte
	for _, dir := range n.LogDirs {
		files, err := filepath.Glob(filepath.Join(dir, fmt.Sprintf("%s-%d", topic, partition), "*.log"))
		if err != nil {
			return nil, err
		}
		slices.Sort(files)
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				return nil, err
			}
			out = append(out, text...)
		}
	}
	return out, nil
}

// watch starts a probe.
func (s *cast) watch(t *testing.T, topic string, partitions int32) *load.Probe {
	t.Helper()
	login := s.Secured.ClientOptionsTimeout(testnode.AdminUser, load.ProbeTimeout)
	return load.StartProbe(t, topic, partitions, slices.Concat(prompt, login, []kgo.Opt{kgo.SeedBrokers(s.seeds()...)})...)
}

// dataDirs tells where a node keeps a partition.
func dataDirs(n *testnode.Node, topic string, partition int32) string {
	return filepath.Join(n.LogDirs[0], fmt.Sprintf("%s-%d", topic, partition))
}

// words joins durations for a message.
func words(list []time.Duration) string {
	var out []string
	for _, d := range list {
		out = append(out, d.String())
	}
	return strings.Join(out, " ")
}
