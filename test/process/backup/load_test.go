package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/test/harness/testnode"
)

const (
	inputTopic   = "input"   // its records name ever new schemas
	outputTopic  = "output"  // written in transactions, and trimmed
	stateTopic   = "state"   // written in the same transactions, and compacted
	scratchTopic = "scratch" // deleted and created again
	scratchGroup = "scratch-reader"
)

// Each group transforms all input. There are two, so that transactions overlap in a partition.
var groups = []string{"left", "right"}

// source is a cluster under load.
type source struct {
	*testnode.Cluster
	history
	client   *kgo.Client
	admin    *kadm.Client
	registry *sr.Client // nil with Apache Kafka
	commits  [2]atomic.Int64
	stopping atomic.Bool
	workers  sync.WaitGroup
}

func startSource(t *testing.T, system testnode.System, seed uint64) *source {
	s := &source{Cluster: formatCluster(t, system, 3, testnode.ClusterID)}
	for _, n := range s.Nodes {
		n.SetProp(t, "log.cleaner.backoff.ms", "100")
	}
	s.Start(t)
	s.client = connect(t, s.Cluster)
	s.admin = kadm.NewClient(s.client)
	createTopic(t, s.admin, inputTopic, partitions, nil)
	createTopic(t, s.admin, outputTopic, partitions, nil)
	createTopic(t, s.admin, stateTopic, partitions, map[string]*string{
		"cleanup.policy": new("compact"), "segment.ms": new("300"), "min.cleanable.dirty.ratio": new("0.01"),
		"delete.retention.ms": new("20000"),
	})
	if system == testnode.Ours {
		s.registry = s.Node(1).Registry(t)
	} else {
		createTopic(t, s.admin, "_schemas", 1, map[string]*string{"cleanup.policy": new("compact")})
	}
	s.createScratch(t, 0)

	s.workers.Go(func() { s.writeInput(t) })
	for i, group := range groups {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		s.workers.Go(func() {
			for !s.stopping.Load() && t.Context().Err() == nil {
				err := s.transform(t.Context(), i, random)
				if err != nil {
					t.Logf("%s restarts: %v", group, err)
				}
			}
		})
	}
	t.Cleanup(s.stopLoad)
	return s
}

func (s *source) stopLoad() {
	s.stopping.Store(true)
	s.workers.Wait()
}

func (s *source) awaitProgress(t *testing.T) {
	goals := []int64{s.commits[0].Load() + 3, s.commits[1].Load() + 3}
	testnode.Until(t, timeout, "more transactions", func() error {
		for i, goal := range goals {
			if s.commits[i].Load() < goal {
				return fmt.Errorf("%s makes no progress", groups[i])
			}
		}
		return nil
	})
}

func schemaFor(key []byte) string {
	return fmt.Sprintf(`{"type":"record","name":"%s","fields":[]}`, key)
}

// registerSchema returns the schema's id. Apache Kafka has no registry, so there it writes a registry's record.
func (s *source) registerSchema(ctx context.Context, key []byte, number int) (int, error) {
	if s.registry != nil {
		return s.registry.RegisterSchema(ctx, string(key), sr.Schema{Schema: schemaFor(key)}, -1, -1)
	}
	return number, s.client.ProduceSync(ctx, &kgo.Record{
		Topic: "_schemas",
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":1,"magic":1}`, key),
		Value: fmt.Appendf(nil, `{"subject":%q,"version":1,"id":%d,"schema":%q}`, key, number, schemaFor(key)),
	}).FirstErr()
}

func (s *source) writeInput(t *testing.T) {
	tick := time.Tick(25 * time.Millisecond)
	for number := 1; !s.stopping.Load(); number++ {
		<-tick
		key := fmt.Append(nil, "Event", number)
		id, err := s.registerSchema(t.Context(), key, number)
		if err != nil {
			continue // the registry's node is down; a lasting error fails awaitProgress
		}
		value := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: inputTopic, Partition: p, Key: key, Value: value})
		}
		err = s.client.ProduceSync(t.Context(), records...).FirstErr()
		if err != nil {
			t.Errorf("writing the input: %v", err)
			return
		}
		s.add(origin{outcome: committed}, records)
	}
}

// transform runs one group's transactions until the first error, and aborts a quarter of them.
func (s *source) transform(ctx context.Context, index int, random *rand.Rand) error {
	group := groups[index]
	session, err := kgo.NewGroupTransactSession(append(slices.Clone(s.client.Opts()),
		kgo.TransactionalID(group), kgo.ConsumerGroup(group), kgo.InstanceID(group), kgo.ConsumeTopics(inputTopic))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for !s.stopping.Load() && ctx.Err() == nil {
		poll, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		inputs := session.PollFetches(poll).Records() // a lasting error fails awaitProgress
		cancel()
		if len(inputs) == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		results := deriveRecords(group, inputs, random)
		if err := session.ProduceSync(ctx, results...).FirstErr(); err != nil {
			_, abortErr := session.End(ctx, kgo.TryAbort)
			return errors.Join(err, abortErr)
		}
		<-time.After(time.Duration(random.IntN(30)) * time.Millisecond) // so that most points cross a transaction
		wantsCommit := random.IntN(4) > 0
		hasCommitted, err := session.End(ctx, kgo.TransactionEndTry(wantsCommit))
		from := origin{outcome: aborted, group: group, inputs: inputs}
		if wantsCommit && err != nil {
			from.outcome = unknown
		} else if hasCommitted {
			from.outcome = committed
			s.commits[index].Add(1)
		}
		s.add(from, results)
		if err != nil {
			return err
		}
	}
	return nil
}

func deriveRecords(group string, inputs []*kgo.Record, random *rand.Rand) (results []*kgo.Record) {
	for _, in := range inputs {
		output := &kgo.Record{
			Topic: outputTopic, Partition: random.Int32N(partitions), Key: in.Key, Value: in.Value,
			Timestamp: in.Timestamp, Headers: []kgo.RecordHeader{{Key: "group", Value: []byte(group)}},
		}
		key := random.Int32N(60)
		state := &kgo.Record{Topic: stateTopic, Partition: key % partitions, Key: fmt.Append(nil, group, key)}
		if random.IntN(4) > 0 {
			state.Value = in.Key
		}
		results = append(results, output, state)
	}
	return results
}

// createScratch makes the topic longer each time, so that its offsets alone do not show that it is another one.
func (s *source) createScratch(t *testing.T, generation int) {
	createTopic(t, s.admin, scratchTopic, partitions, nil)
	var records []*kgo.Record
	for i := range int32(10 * (generation + 1)) {
		value := fmt.Append(nil, generation)
		records = append(records, &kgo.Record{Topic: scratchTopic, Partition: i % partitions, Value: value})
	}
	s.awaitScratch(t, true)
	check(t, connect(t, s.Cluster).ProduceSync(t.Context(), records...).FirstErr())
	s.add(origin{outcome: committed, generation: generation}, records)
	var offsets kadm.Offsets
	for _, r := range records {
		offsets.AddOffset(r.Topic, r.Partition, r.Offset+1, -1)
	}
	admin := kadm.NewClient(connect(t, s.Cluster))
	testnode.Until(t, timeout, "a commit", func() error {
		return admin.CommitAllOffsets(t.Context(), scratchGroup, offsets)
	})
}
