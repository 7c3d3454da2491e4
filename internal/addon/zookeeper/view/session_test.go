package view

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
	"weir/internal/addon/zookeeper/znodes"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
)

const configPath = "/config/topics/t"

// node is a backend whose metadata and controller the test supplies. It starts with the topic t.
type node struct {
	*Backend
	t     *testing.T
	admin func(kmsg.Request) kmsg.Response
}

func newNode(t *testing.T) *node {
	n := &node{t: t}
	n.Backend = New(Options{
		Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
		Voters:    func(*image.Image) []znodes.Voter { return nil },
		CaughtUp:  func(int64, int32) bool { return true },
		HasLeader: func() bool { return true },
		ReadOnly:  func(*image.Image) string { return "" },
		CatchUp:   func(context.Context) error { return nil },
		Admin: func(_ context.Context, _ acl.Subject, req kmsg.Request) (kmsg.Response, error) {
			return n.admin(req), nil
		},
		HidesNames: func(*image.Image) bool { return false },
	})
	n.admin = kmsg.Request.ResponseKind
	n.apply(&records.TopicRecord{Name: "t", TopicID: uuid.UUID{0: 1}}, partition(1, 0))
	return n
}

// apply applies records in one step.
func (n *node) apply(list ...records.Metadata) {
	img := n.state.Load().tree.Image()
	delta := image.NewDelta(img)
	for _, r := range list {
		if err := delta.Replay(records.Versioned{Record: r}); err != nil {
			n.t.Error(err)
		}
	}
	n.Apply(delta.Apply(image.Provenance{Offset: img.Offset + int64(len(list)), Epoch: 1}), delta)
}

func (n *node) resume(lastZxid int64) zookeeper.Session {
	s := n.Open(zookeeper.Client{Resumed: true, LastZxid: lastZxid})
	s.Snapshot()
	return s
}

func partition(topic byte, id int32) records.Metadata {
	return &records.PartitionRecord{TopicID: uuid.UUID{0: topic}, PartitionID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}
}

func retention(ms string) records.Metadata {
	return image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "t"}, "retention.ms", &ms).Record
}

func write(t *testing.T, s zookeeper.Session, op jute.Opcode, path, data string, version int32) error {
	_, err := s.Write(t.Context(), []jute.Write{{Op: op, Path: path, Data: []byte(data), Version: version}})
	return err
}

func TestStatsDoNotGoBackOnAnotherNode(t *testing.T) {
	first, second := newNode(t), newNode(t)
	log := []records.Metadata{&records.TopicRecord{Name: "u", TopicID: uuid.UUID{0: 2}}, retention("1"), partition(2, 0)}
	first.apply(log...)
	first.apply(partition(2, 1))
	for _, r := range append(log, partition(2, 1)) {
		second.apply(r)
	}
	before := first.Open(zookeeper.Client{}).Snapshot()
	s := second.resume(before.Zxid())
	for _, path := range []string{configPath, "/brokers/topics", "/brokers/topics/u"} {
		a, _ := before.Stat(path)
		b, _ := s.Snapshot().Stat(path)
		if b.Czxid < a.Czxid || b.Mzxid < a.Mzxid || b.Pzxid < a.Pzxid || b.Version < a.Version || b.Cversion < a.Cversion {
			t.Errorf("%s went from %+v to %+v", path, a, b)
		}
		if max(b.Czxid, b.Mzxid, b.Pzxid) > before.Zxid() {
			t.Errorf("a restored watch on %s would fire: %+v", path, b)
		}
	}

	read, _ := before.Stat(configPath)
	for version, want := range map[int32]error{read.Version: nil, read.Version - 2: jute.ErrBadVersion, read.Version + 2: jute.ErrBadVersion} {
		if err := write(t, s, jute.OpCheck, configPath, "", version); !errors.Is(err, want) {
			t.Errorf("version %d after reading %d: %v, want %v", version, read.Version, err, want)
		}
	}
	second.apply(retention("2"))
	if err := write(t, s, jute.OpCheck, configPath, "", read.Version); !errors.Is(err, jute.ErrBadVersion) {
		t.Errorf("the old version after a change: %v", err)
	}
}

// A node that lagged applies a change together with its reversal. A client that saw the change elsewhere must be told.
func TestUndoneChangeFiresRestoredWatches(t *testing.T) {
	first, second := newNode(t), newNode(t)
	created, deleted := &records.TopicRecord{Name: "u", TopicID: uuid.UUID{0: 2}}, &records.RemoveTopicRecord{TopicID: uuid.UUID{0: 2}}
	first.apply(created)
	seen := first.Open(zookeeper.Client{}).Snapshot().Zxid()
	s := second.resume(seen) // before the node has reached it
	second.apply(created, deleted)
	if stat, _ := s.Snapshot().Stat("/brokers/topics"); stat.Pzxid <= seen {
		t.Errorf("Pzxid %d does not fire a watch set at %d", stat.Pzxid, seen)
	}
	for range maxHistory + 1 {
		second.apply(retention("1"))
	}
	if stat, _ := second.resume(seen).Snapshot().Stat("/brokers/topics"); stat.Pzxid <= seen {
		t.Errorf("long after: Pzxid %d does not fire a watch set at %d", stat.Pzxid, seen)
	}
}

func TestOneOfTwoConditionalWritesWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, commit := newNode(t), make(chan struct{})
		n.admin = func(req kmsg.Request) kmsg.Response {
			<-commit
			n.apply(retention("1"))
			return req.ResponseKind()
		}
		read, _ := n.Open(zookeeper.Client{}).Snapshot().Stat(configPath)
		var clients sync.WaitGroup
		var errs [2]error
		for i := range errs {
			clients.Go(func() {
				errs[i] = write(t, n.Open(zookeeper.Client{}), jute.OpSetData, configPath, `{"config":{"retention.ms":"1"}}`, read.Version)
			})
			synctest.Wait()
		}
		close(commit)
		clients.Wait()
		if errs[0] != nil || !errors.Is(errs[1], jute.ErrBadVersion) {
			t.Errorf("the writes returned %v", errs)
		}
	})
}

func TestControllerFailsDuringWrite(t *testing.T) {
	for name, c := range map[string]struct {
		committed bool
		response  *kerr.Error
		want      func(error) bool
	}{
		"repeated at the next controller": {true, kerr.InvalidPartitions, func(err error) bool { return err == nil }},
		"refused":                         {false, kerr.InvalidPartitions, func(err error) bool { return errors.Is(err, jute.ErrBadArguments) }},
		"no response":                     {true, kerr.RequestTimedOut, func(err error) bool { return err != nil && !errors.As(err, new(jute.Code)) }},
	} {
		n := newNode(t)
		n.admin = func(kmsg.Request) kmsg.Response {
			if c.committed {
				n.apply(partition(1, 1))
			}
			return &kmsg.CreatePartitionsResponse{Topics: []kmsg.CreatePartitionsResponseTopic{{ErrorCode: c.response.Code}}}
		}
		err := write(t, n.Open(zookeeper.Client{}), jute.OpSetData, "/brokers/topics/t", `{"partitions":{"0":[1],"1":[1]}}`, jute.AnyVersion)
		if !c.want(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHeldConfigEndsWhenAnotherClientCreatesTheTopic(t *testing.T) {
	n := newNode(t)
	s := n.Open(zookeeper.Client{})
	if err := write(t, s, jute.OpCreate, "/config/topics/u", `{"config":{"retention.ms":"1"}}`, jute.AnyVersion); err != nil {
		t.Fatal(err)
	}
	n.apply(&records.TopicRecord{Name: "u", TopicID: uuid.UUID{0: 2}}, partition(2, 0))
	notification := jute.Write{
		Op: jute.OpCreate, Path: "/config/changes/config_change_", Data: []byte(`{"entity_path":"topics/u"}`), Sequential: true,
	}
	if _, err := s.Write(t.Context(), []jute.Write{notification}); !errors.Is(err, jute.ErrBadArguments) {
		t.Errorf("announcing a config that was not stored: %v", err)
	}
	n.apply(&records.RemoveTopicRecord{TopicID: uuid.UUID{0: 2}})
	n.admin = func(req kmsg.Request) kmsg.Response {
		if configs := req.(*kmsg.CreateTopicsRequest).Topics[0].Configs; len(configs) > 0 {
			t.Errorf("a later topic inherits %s", configs[0].Name)
		}
		return req.ResponseKind()
	}
	if err := write(t, s, jute.OpCreate, "/brokers/topics/u", `{"partitions":{"0":[1]}}`, jute.AnyVersion); err != nil {
		t.Error(err)
	}
}
