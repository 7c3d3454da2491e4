package znodes

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/node/metadata/image"
)

func create(path, data string) jute.Write {
	return jute.Write{Op: jute.OpCreate, Path: path, Data: []byte(data)}
}

func setData(path, data string) jute.Write {
	return jute.Write{Op: jute.OpSetData, Path: path, Data: []byte(data), Version: jute.AnyVersion}
}

const assignment = `{"version":1,"partitions":{"0":[1]}}`

type refusedWrite struct {
	write  jute.Write
	code   jute.Code
	reason string
}

func refusedWrites() []refusedWrite {
	const reassign = "/k/admin/reassign_partitions"
	notification := create("/k/config/changes/config_change_", `{"version":2,"entity_path":"topics/x"}`)
	notification.Sequential = true
	return []refusedWrite{
		{create("/k/brokers/topics/t", assignment), jute.ErrNodeExists, ""},
		{setData("/k/brokers/topics/x", assignment), jute.ErrNoNode, ""},
		{jute.Write{Op: jute.OpCheck, Path: "/k/controller", Version: 999}, jute.ErrBadVersion, ""},
		{jute.Write{Op: jute.OpDelete, Path: "/k/brokers/topics/t", Version: -1}, jute.ErrNoAuth, "kafka-topics.sh --delete"},
		{jute.Write{Op: jute.OpCreate, Path: "/k/brokers/topics/x", Restricted: true}, jute.ErrInvalidACL, "kafka-acls.sh"},
		{create("/k/consumers/g/ids/c", ""), jute.ErrNoAuth, "--bootstrap-server"},
		{create("/k/brokers/ids/5", "{}"), jute.ErrNoAuth, "cannot join"},
		{create("/kk", ""), jute.ErrNoAuth, "under /k"},
		{create("/k/brokers/topics/x", `{"partitions":{"1":[1]}}`), jute.ErrBadArguments, "without gaps"},
		{create("/k/brokers/topics/x", `{"partitions":{"0":[null]}}`), jute.ErrBadArguments, "no list of replicas"},
		{setData("/k/brokers/topics/t", assignment), jute.ErrBadArguments, "none can be removed"},
		{setData("/k/brokers/topics/t", `{"partitions":{"0":[1],"1":[2,1]}}`), jute.ErrBadArguments, "kafka-reassign-partitions.sh"},
		{setData("/k/config/topics/t", `{"version":1}`), jute.ErrBadArguments, `no "config"`},
		{setData("/k/config/topics/t", ""), jute.ErrBadArguments, "not JSON"},
		{create("/k/config/topics/x", `{"config":{"a":"`+strings.Repeat("x", maxPendingBytes)+`"}}`), jute.ErrBadArguments, "may hold"},
		{setData("/k/config/brokers/1", `{"config":{"ssl.key.password":"secret"}}`), jute.ErrNoAuth, "sensitive"},
		{create("/k/config/users/u", `{"config":{"SCRAM-SHA-256":"secret"}}`), jute.ErrNoAuth, "credentials"},
		{notification, jute.ErrBadArguments, "was not changed"},
		{create("/k/admin/delete_topics/x", ""), jute.ErrBadArguments, "does not exist"},
		{create(reassign, `{"partitions":[{"topic":"t","replicas":[1]}]}`), jute.ErrBadArguments, `no "partition"`},
		{create(reassign, `{"partitions":[{"topic":"t","partition":0}]}`), jute.ErrBadArguments, "no list of replicas"},
		{create(reassign, `{"partitions":[{"topic":"t","partition":0,"replicas":[7]}]}`), jute.ErrBadArguments, "not registered"},
	}
}

func TestRefusals(t *testing.T) {
	v := View{Tree: sampleTree(t)}
	for _, c := range refusedWrites() {
		_, err := Session{}.Plan(v, []jute.Write{c.write}, "")
		if !errors.Is(err, c.code) || !strings.Contains(err.Error(), c.reason) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s %.80s: %v, want %v with %q", c.write.Path, c.write.Data, err, c.code, c.reason)
		}
	}
}

func TestWriteRemovesOnlyWhatTheClientSaw(t *testing.T) {
	old := View{Tree: sampleTree(t)}
	now := View{Tree: apply(t, old.Tree,
		setConfig(image.ResourceTopic, "t", "segment.ms", new("9")), setConfig(image.ResourceBroker, "2", "log.retention.ms", new("9")))}
	for path, want := range map[string][]string{
		"/k/config/topics/t": {"retention.ms"}, "/k/config/brokers/1": {"leader.replication.throttled.rate"}, "/k/config/brokers/2": nil,
	} {
		var s Session
		s.NoteRead(old, path)
		plan, err := s.Plan(now, []jute.Write{setData(path, `{"config":{}}`)}, "")
		var removed []string
		if req, ok := plan.Request.(*kmsg.IncrementalAlterConfigsRequest); ok {
			for _, c := range req.Resources[0].Configs {
				removed = append(removed, c.Name)
			}
		}
		if err != nil || !slices.Equal(removed, want) {
			t.Errorf("%s: removes %v, %v; want %v", path, removed, err, want)
		}
	}
}

func TestTopicCreationKeepsItsConfig(t *testing.T) {
	v, s := View{Tree: sampleTree(t)}, Session{Resumed: true}
	config, topic := create("/k/config/topics/x", `{"config":{"cleanup.policy":"compact"}}`), create("/k/brokers/topics/x", assignment)
	plan, err := s.Plan(v, []jute.Write{config, topic}, "")
	if err != nil || len(plan.Request.(*kmsg.CreateTopicsRequest).Topics[0].Configs) != 1 || len(plan.Session.Unused()) > 0 {
		t.Errorf("with its config: %+v, %v", plan, err)
	}
	if _, err := s.Plan(v, []jute.Write{topic}, ""); !errors.Is(err, jute.ErrBadArguments) {
		t.Errorf("after a reconnect: %v", err)
	}
	if plan, err := s.Plan(v, []jute.Write{config, topic, create("/k/admin/delete_topics/t", "")}, ""); err == nil || plan.Index != 2 {
		t.Errorf("two changes in a multi: %d, %v", plan.Index, err)
	}
}

func TestMultiDoesNotHalfApply(t *testing.T) {
	v := View{Tree: sampleTree(t)}
	change := setData("/k/config/topics/t", `{"config":{"retention.ms":"1"}}`)
	for name, writes := range map[string][]jute.Write{
		"config after its topic": {create("/k/brokers/topics/x", assignment), create("/k/config/topics/x", `{"config":{"retention.ms":"-1"}}`)},
		"changed back":           {change, setData("/k/config/topics/t", `{"config":{"retention.ms":"5"}}`)},
		"check of a deletion":    {create("/k/admin/delete_topics/t", ""), {Op: jute.OpCheck, Path: "/k/brokers/topics/t", Version: -1}},
	} {
		if plan, err := (Session{}).Plan(v, writes, ""); !errors.Is(err, jute.ErrBadArguments) || plan.Index != 1 {
			t.Errorf("%s: operation %d, %v", name, plan.Index, err)
		}
	}
	notification := create("/k/config/changes/config_change_", `{"version":2,"entity_path":"topics/t"}`)
	notification.Sequential = true
	if plan, err := (Session{}).Plan(v, []jute.Write{change, notification}, ""); err != nil || plan.Request == nil {
		t.Errorf("a change with its notification: %v", err)
	}
}

func TestChrootIsStoredOnlyInAnEmptyCluster(t *testing.T) {
	empty := NewTree("cid", "")
	for _, c := range []struct {
		tree   *Tree
		path   string
		stored bool
	}{
		{empty, "/k", true},
		{empty, "/consumers/g", false},
		{empty, "/a b", false},
		{empty, "/kafka/cluster", true},
		{empty, "/k/config/clients", false},
		{empty, "/k/brokers/topics/t", false},
		{empty, "/k/consumers/g", false},
		{NewTree("cid", "/"), "/k", false},
		{apply(t, empty, register(0, 1, true)), "/k", false},
	} {
		if plan, err := (Session{}).Plan(View{Tree: c.tree}, []jute.Write{create(c.path, "")}, ""); (plan.Request != nil) != c.stored {
			t.Errorf("%s: %v, want stored=%v", c.path, err, c.stored)
		}
	}
}

func FuzzPlan(f *testing.F) {
	for _, c := range refusedWrites() {
		f.Add(c.write.Path, c.write.Data[:min(200, len(c.write.Data))], c.write.IsCreate())
	}
	f.Add("/k/config/users/a%20b/clients/<default>", []byte(`{"config":{"producer_byte_rate":"1"}}`), true)
	f.Add("/k/brokers/topics/t/partitions/0/state", []byte{}, false)
	v := View{Tree: sampleTree(f)}
	all := walk(f, v)
	f.Fuzz(func(t *testing.T, path string, data []byte, isCreate bool) {
		if !jute.ValidPath(path) {
			return
		}
		_, listed := all[path]
		if _, exists := v.Stat(path); exists != listed || strings.Contains(string(v.Data(path)), "secret") {
			t.Fatalf("exists=%v, listed=%v, data %s", exists, listed, v.Data(path))
		}
		w := setData(path, string(data))
		if isCreate {
			w.Op = jute.OpCreate
		}
		if _, err := (Session{}).Plan(v, []jute.Write{w}, ""); err != nil && !errors.As(err, new(jute.Code)) {
			t.Fatalf("an error without a code: %v", err)
		}
		if _, err := (Session{}).Plan(v, []jute.Write{w}, "read-only"); err == nil {
			t.Fatal("a read-only client may write")
		}
	})
}
