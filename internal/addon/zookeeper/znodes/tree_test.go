package znodes

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

func apply(t testing.TB, tree *Tree, list ...records.Metadata) *Tree {
	t.Helper()
	delta := image.NewDelta(tree.img)
	for _, r := range list {
		if err := delta.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	img := delta.Apply(image.Provenance{Offset: tree.img.Offset + int64(max(1, len(list))), Epoch: 1, TimestampMs: 1700})
	return tree.Next(img, delta, []Voter{{ID: 9, Endpoints: []image.Endpoint{{Name: "C", Host: "::1", Port: 9093, Protocol: 1}}}}, false)
}

func register(id int32, epoch int64, fenced bool) records.Metadata {
	b := image.Broker{ID: id, Epoch: epoch, Fenced: fenced, Endpoints: []image.Endpoint{{Name: "PLAINTEXT", Host: "h", Port: 9092}}}
	return b.Record(image.NewFeatures(image.MetadataMinimum, nil)).Record
}

func newPartition(topic uuid.UUID, id int32, replicas ...int32) records.Metadata {
	return &records.PartitionRecord{TopicID: topic, PartitionID: id, Replicas: replicas, ISR: replicas, Leader: replicas[0]}
}

func setConfig(kind int8, name, key string, value *string) records.Metadata {
	return image.ConfigRecord(image.Resource{Type: kind, Name: name}, key, value).Record
}

func setQuota(user, client string, value float64) records.Metadata {
	q := image.ClientQuota{Key: image.QuotaProducerByteRate, Value: value}
	if user != "" {
		q.Entity.User = image.QuotaNameOf(&user)
	}
	if client != "" {
		q.Entity.ClientID = image.QuotaNameOf(&client)
	}
	return q.Record(value == 0).Record
}

func sampleTree(t testing.TB) *Tree {
	id := uuid.UUID{0: 1}
	return apply(t, NewTree("cid", "/k"),
		register(0, 1, true), register(1, 2, false), register(2, 3, false),
		&records.TopicRecord{Name: "t", TopicID: id}, newPartition(id, 0, 1, 2), newPartition(id, 1, 2, 1),
		setConfig(image.ResourceTopic, "t", "retention.ms", new("5")),
		setConfig(image.ResourceBroker, "1", "leader.replication.throttled.rate", new("7")),
		setConfig(image.ResourceBroker, "1", "listener.name.a.ssl.key.password", new("secret")),
		setConfig(image.ResourceBroker, "2", "plugin.token", new("secret")),
		setQuota("CN=a b*", "c", 1024), &records.ProducerIdsRecord{NextProducerID: 3000})
}

type znode struct {
	stat     jute.Stat
	data     string
	children []string
}

func walk(t testing.TB, v View) map[string]znode {
	all := map[string]znode{}
	for todo := []string{"/"}; len(todo) > 0; todo = todo[1:] {
		p := todo[0]
		stat, ok := v.Stat(p)
		if !ok {
			t.Fatalf("%s is listed and does not exist", p)
		}
		all[p] = znode{stat, string(v.Data(p)), slices.Sorted(slices.Values(v.Children(p)))}
		for _, name := range all[p].children {
			todo = append(todo, path.Join(p, name))
		}
	}
	return all
}

func TestShapes(t *testing.T) {
	all := walk(t, View{Tree: sampleTree(t)})
	const broker = `{"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"endpoints":["PLAINTEXT://h:9092"],` +
		`"jmx_port":-1,"host":"h","timestamp":"1700","port":9092,"version":4}`
	want := map[string]string{
		"/brokers/ids/1": broker, "/brokers/ids/2": broker,
		"/brokers/topics/t":                     `{"version":1,"partitions":{"0":[1,2],"1":[2,1]}}`,
		"/brokers/topics/t/partitions/0/state":  `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1,2]}`,
		"/brokers/topics/t/partitions/1/state":  `{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":0,"isr":[2,1]}`,
		"/cluster/id":                           `{"version":"1","id":"cid"}`,
		"/config/topics/t":                      `{"version":1,"config":{"retention.ms":"5"}}`,
		"/config/brokers/1":                     `{"version":1,"config":{"leader.replication.throttled.rate":"7"}}`,
		"/config/users/CN%3Da%20b%2A":           `{"version":1,"config":{}}`,
		"/config/users/CN%3Da%20b%2A/clients/c": `{"version":1,"config":{"producer_byte_rate":"1024"}}`,
		"/controller":                           `{"version":1,"brokerid":1,"timestamp":"1700"}`,
		"/controller_epoch":                     `1`,
		"/latest_producer_id_block":             `{"version":1,"broker":-1,"block_start":"2000","block_end":"2999"}`,
		"/controllers/9":                        `{"version":1,"endpoints":["C://[::1]:9093"],"listener_security_protocol_map":{"C":"SSL"},"kraft_version":0}`,
	}
	for p, n := range all {
		p = strings.TrimPrefix(p, "/k")
		if n.data != want[p] {
			t.Errorf("%s is %s, want %s", p, n.data, want[p])
		}
		if ephemeral := p == "/controller" || strings.HasPrefix(p, "/brokers/ids/"); ephemeral != (n.stat.EphemeralOwner != 0) {
			t.Errorf("%s has the owner %d", p, n.stat.EphemeralOwner)
		}
		delete(want, p)
	}
	if len(want) > 0 {
		t.Errorf("missing: %v", slices.Collect(maps.Keys(want)))
	}
}

type denyAll struct{}

func (denyAll) Topic(kmsg.ACLOperation, string) bool { return false }
func (denyAll) Cluster(kmsg.ACLOperation) bool       { return false }

func TestClientWithoutRights(t *testing.T) {
	tree := apply(t, sampleTree(t), &records.PartitionChangeRecord{
		TopicID: uuid.UUID{0: 1}, Leader: image.NoLeaderChange, Replicas: []int32{0, 1, 2}, AddingReplicas: []int32{0}, RemovingReplicas: []int32{2},
	})
	const want = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[0,1]}]}`
	if got := (View{Tree: tree}).Data("/k/admin/reassign_partitions"); string(got) != want {
		t.Errorf("the reassignment is %s", got)
	}
	v := View{Tree: tree, Access: denyAll{}}
	public := []string{"/k/brokers/ids/1", "/k/brokers/ids/2", "/k/cluster/id", "/k/controller", "/k/controller_epoch"}
	for p := range walk(t, View{Tree: tree}) {
		_, fixed := fixedChildren(strings.TrimPrefix(p, "/k"))
		if _, ok := v.Stat(p); ok != (fixed || p == "/" || slices.Contains(public, p)) || !ok && (v.Data(p) != nil || v.Children(p) != nil) {
			t.Errorf("%s: visible=%v", p, ok)
		}
	}
	walk(t, v) // nothing hidden is listed
}

// randomChange returns records that change one thing, or none.
func randomChange(r *rand.Rand, img *image.Image) []records.Metadata {
	name, id, number := string(rune('a'+r.IntN(3))), r.Int32N(3), fmt.Sprint(img.Offset)
	topic, exists := img.Topic(name)
	switch n := r.IntN(10); {
	case n == 0:
		return []records.Metadata{register(id, img.Offset+1, r.IntN(3) == 0)}
	case n == 1:
		return []records.Metadata{setQuota([]string{"", "u", "v"}[id], name, float64(r.IntN(2)))}
	case n == 2:
		return []records.Metadata{setQuota("u", "", float64(r.IntN(3)))}
	case n == 3:
		key := []string{"log.retention.ms", "hidden"}[r.IntN(2)]
		if _, set := img.Configs(image.ResourceBroker, "1")[key]; set && id == 0 {
			return []records.Metadata{setConfig(image.ResourceBroker, "1", key, nil)}
		}
		return []records.Metadata{setConfig(image.ResourceBroker, "1", key, &number)}
	case !exists:
		topicID := uuid.UUID{0: 1, 1: byte(img.Offset), 2: byte(img.Offset >> 8)}
		return []records.Metadata{&records.TopicRecord{Name: name, TopicID: topicID}, newPartition(topicID, 0, id)}
	case n == 4:
		return []records.Metadata{&records.RemoveTopicRecord{TopicID: topic.ID}}
	case n == 5:
		return []records.Metadata{newPartition(topic.ID, int32(topic.NumPartitions()), id)}
	case n == 6:
		return []records.Metadata{setConfig(image.ResourceTopic, name, "retention.ms", &number)}
	case n < 9:
		return []records.Metadata{&records.PartitionChangeRecord{
			TopicID: topic.ID, PartitionID: r.Int32N(int32(topic.NumPartitions())), Leader: id,
			Replicas: []int32{id, 4}, ISR: []int32{id}, AddingReplicas: []int32{4}[:r.IntN(2)],
		}}
	}
	return nil
}

// The zxids that fire watches change exactly where two trees differ.
func TestZxidsFollowDifferences(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tree := apply(t, NewTree("cid", ""))
	before := walk(t, View{Tree: tree})
	for range 1000 {
		change := randomChange(r, tree.img)
		tree = apply(t, tree, change...)
		after := walk(t, View{Tree: tree})
		for p, n := range after {
			old, existed := before[p]
			recreated := !existed || old.stat.EphemeralOwner != n.stat.EphemeralOwner
			listed := !slices.Equal(old.children, n.children) || p == pathBrokers && slices.ContainsFunc(n.children, func(id string) bool {
				return before[p+"/"+id].stat.EphemeralOwner != after[p+"/"+id].stat.EphemeralOwner
			})
			for _, c := range []struct {
				name     string
				changed  bool
				old, new int64
			}{
				{"Czxid", recreated, old.stat.Czxid, n.stat.Czxid},
				{"Mzxid", recreated || old.data != n.data, old.stat.Mzxid, n.stat.Mzxid},
				{"Pzxid", recreated || listed, old.stat.Pzxid, n.stat.Pzxid},
			} {
				if c.changed && c.new != tree.Zxid() || !c.changed && c.new != c.old {
					t.Fatalf("%s of %s went from %d to %d at %d, changed=%v, by %+v", c.name, p, c.old, c.new, tree.Zxid(), c.changed, change)
				}
			}
		}
		before = after
	}
}

func TestUnknownHistoryCountsAsChanged(t *testing.T) {
	tree := sampleTree(t)
	at := image.Provenance{Offset: 100, Epoch: 1}
	replayed, snapshot := image.NewDelta(tree.img), image.NewSnapshotDelta(tree.img)
	snapshot.FinishSnapshot()
	for _, next := range []*Tree{tree.Next(replayed.Apply(at), replayed, nil, true), tree.Next(snapshot.Apply(at), snapshot, nil, false)} {
		for p, n := range walk(t, View{Tree: next}) {
			if n.stat.Mzxid != 101 || n.stat.Pzxid != 101 {
				t.Errorf("%s: %+v", p, n.stat)
			}
		}
	}
}
