package convert

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// smallest is the tree of a cluster with one partition.
const smallest = `/cluster/id {"version":"1","id":"iyIG-Zt_SbKplMPq-psy3A"}
/latest_producer_id_block
/brokers/topics/t {"version":1,"partitions":{"0":[1]}}
/brokers/topics/t/partitions/0/state {"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1]}
`

// parseTree reads lines "PATH DATA". A repeated path raises the znode's version, and "-PATH" deletes it.
func parseTree(text string) *Node {
	root := &Node{}
	for line := range strings.Lines(text) {
		path, data, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		names := strings.Split(path, "/")
		if names[0] == "-" && len(names) > 1 {
			if parent := root.find(names[1 : len(names)-1]...); parent != nil {
				delete(parent.Children, names[len(names)-1])
			}
			continue
		}
		n := root
		for _, name := range names[1:] {
			if n.Children == nil {
				n.Children = map[string]*Node{}
			}
			if n.Children[name] == nil {
				n.Children[name] = &Node{}
			}
			n = n.Children[name]
		}
		if n.Data != nil {
			n.Version++
		}
		n.Data = []byte(data)
	}
	return root
}

// describe lists an export, in an order that does not depend on ids.
func describe(e *Export) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for t := range e.Image.Topics() {
		if !e.GeneratedIDs[t.Name] {
			add("topic %s: id %s", t.Name, t.ID)
		}
		for i, p := range t.Partitions() {
			add("partition %s-%d: replicas %v, ISR %v, leader %d, epochs %d/%d, recovering %t",
				t.Name, i, p.Replicas, p.ISR, p.Leader, p.LeaderEpoch, p.PartitionEpoch, p.Recovering)
		}
	}
	for res, values := range e.Image.ConfigResources() {
		add("config %d/%s: %v", res.Type, res.Name, values)
	}
	for q := range e.Image.ClientQuotas().All() {
		var parts []string
		for kind, name := range q.Entity.Parts {
			parts = append(parts, map[bool]string{true: "default " + kind, false: fmt.Sprintf("%s %q", kind, name.Name)}[name.Default])
		}
		add("quota %s: %s=%v", strings.Join(parts, ", "), q.Key, q.Value)
	}
	for c := range e.Image.ScramCredentials() {
		add("credential %q: mechanism %d, salt %q, keys %.3q %.3q, iterations %d", c.User, c.Mechanism, c.Salt, c.StoredKey, c.ServerKey, c.Iterations)
	}
	for t := range e.Image.DelegationTokens() {
		add("token %+v", t)
	}
	for a := range e.Image.ACLs().All() {
		add("ACL %v %v %q: %v %s from %s %v", a.ResourceType, a.Pattern, a.ResourceName, a.Permission, a.Principal, a.Host, a.Operation)
	}
	if next := e.Image.NextProducerID(); next > 0 {
		add("next producer id %d", next)
	}
	if len(e.Deleted)+len(e.Secrets) > 0 {
		add("deleted %v, secrets %v", e.Deleted, e.Secrets)
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(lines)), func(line string) bool {
		return line == "partition t-0: replicas [1], ISR [1], leader -1, epochs 1/0, recovering false"
	})
}

// TestConvert adds each case's znodes to the smallest tree, whose partition is not shown. The arguments are the broker's settings.
func TestConvert(t *testing.T) {
	datadriven.Walk(t, "testdata/trees", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			opts := Options{Settings: map[string]string{}}
			for _, arg := range d.CmdArgs {
				opts.Settings[arg.Key] = arg.Vals[0]
			}
			result := Convert(parseTree(smallest+d.Input), opts)
			lines := []string{"refused"}
			if result.Export != nil {
				lines = describe(result.Export)
				checkRoundTrip(t, result.Export)
			}
			for _, o := range result.Offsets {
				lines = append(lines, fmt.Sprintf("offset %+v", o))
			}
			for _, path := range result.Foreign {
				lines = append(lines, "foreign "+path)
			}
			for _, f := range result.Findings {
				lines = append(lines, fmt.Sprintf("%s: %s (%s)", [...]string{"advice", "risk", "blocker"}[f.Severity], f.Title, f.Effect))
				for _, item := range f.Items {
					lines = append(lines, "  "+item)
				}
			}
			return strings.Join(lines, "\n")
		})
	})
}

func checkRoundTrip(t *testing.T, e *Export) {
	var recs []records.Versioned
	for v := range e.Records {
		parsed, err := records.ParseMetadata(records.AppendMetadata(nil, v))
		if err != nil {
			t.Fatal(err)
		}
		recs = append(recs, parsed)
	}
	read, err := FromRecords(recs)
	if err != nil || read.Digest() != e.Digest() || !slices.Equal(describe(read), describe(e)) || !maps.Equal(read.Settings, e.Settings) {
		t.Fatalf("the export does not survive its records: %v", err)
	}
	for res := range read.Image.ConfigResources() {
		if res.Type != image.ResourceTopic && res.Type != image.ResourceBroker {
			t.Fatalf("the metadata holds the note %v", res)
		}
	}
}

func TestGeneratedIDsDependOnlyOnTheTree(t *testing.T) {
	export := func(tree *Node) *Export { return Convert(tree, Options{}).Export }
	idOf := func(tree *Node) string {
		topic, _ := export(tree).Image.Topic("t")
		return topic.ID.String()
	}
	text := smallest + `/kafka-acl/Topic/t {"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}`
	if first, second := export(parseTree(text)), export(parseTree(text)); first.Digest() != second.Digest() {
		t.Error("two exports of one tree differ")
	}
	if export(parseTree(text)).Digest() == export(parseTree(smallest)).Digest() {
		t.Error("the digest ignores an ACL")
	}
	recreated := parseTree(smallest)
	recreated.find("brokers", "topics", "t").Created++
	if id := idOf(parseTree(smallest)); id == idOf(recreated) || id == idOf(parseTree(smallest+`/cluster/id {"id":"other"}`)) {
		t.Error("a topic has the id of an earlier topic, or of one in another cluster")
	}
}

func TestExportHoldsNoSecretOfTheFile(t *testing.T) {
	settings := map[string]string{"super.users": " User:a ", "ssl.key.password": "secret", "delegation.token.secret.key": "secret"}
	e := Convert(parseTree(smallest), Options{Chroot: "/kafka", Settings: settings}).Export
	if !maps.Equal(e.Settings, map[string]string{"super.users": "User:a"}) || e.Chroot != "/kafka" {
		t.Errorf("%+v", e)
	}
	if _, err := FromRecords(slices.Collect(e.Image.Records)); err == nil {
		t.Error("a plain snapshot passes as an export")
	}
}

func TestTextsThatKafkaCannotReadAreRefused(t *testing.T) {
	long := strings.Repeat("0:1,", maxText/4) + "0:11"
	for _, znode := range []string{
		`/config/topics/t {"config":{"leader.replication.throttled.replicas":"` + long + `"}}`,
		`/kafka-acl/Topic/t {"acls":[{"principal":"` + long + `","permissionType":"Deny","operation":"Read","host":"*"}]}`,
		`/kafka-acl/Topic/` + long + ` {"acls":[]}`,
		`/config/users/` + long,
	} {
		if Convert(parseTree(smallest+znode), Options{}).Export != nil {
			t.Errorf("%.60s is converted", znode)
		}
	}
}

func TestChangedFindsEveryDifference(t *testing.T) {
	const state = "/brokers/topics/t/partitions/0/state"
	if path, changed := Changed(parseTree(smallest), parseTree(smallest)); changed {
		t.Errorf("%s differs from itself", path)
	}
	for _, c := range []struct {
		want   string
		change func(*Node)
	}{
		{state, func(n *Node) { n.Data = nil }},
		{state, func(n *Node) { n.Version++ }},
		{state, func(n *Node) { n.Created++ }},
		{state, func(n *Node) { n.ChildZxid++ }}, // a child came and went, as the znode of a broker can
		{state, func(n *Node) { n.Children = map[string]*Node{"new": {}} }},
	} {
		other := parseTree(smallest)
		c.change(other.find(strings.Split(state, "/")[1:]...))
		if path, changed := Changed(parseTree(smallest), other); !changed || path != c.want {
			t.Errorf("got %s, %t", path, changed)
		}
	}
}

func manyPartitions(n int) *Node {
	var text strings.Builder
	text.WriteString(smallest)
	for i := range n {
		fmt.Fprintf(&text, `/brokers/topics/t%[1]d {"partitions":{"0":[0,1,2]}}
/brokers/topics/t%[1]d/partitions/0/state {"leader":2,"leader_epoch":3,"isr":[2]}
/config/topics/t%[1]d {"config":{"retention.ms":"5","message.format.version":"1.0"}}
/kafka-acl/Topic/t%[1]d {"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}
`, i)
	}
	return parseTree(text.String())
}

func BenchmarkConvert(b *testing.B) {
	for _, n := range []int{5_000, 50_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			tree := manyPartitions(n)
			for b.Loop() {
				if Convert(tree, Options{}).Export.Image.NumPartitions() != n+1 {
					b.Fatal("partitions are missing")
				}
			}
		})
	}
}

// FuzzConvert requires an export that can be read back, or a blocker that says why there is none.
func FuzzConvert(f *testing.F) {
	for _, seed := range []string{
		`/brokers/topics/t {"version":3,"topic_id":"4L6g3nShT-eMCtK--X86sw","partitions":{"0":[1,2]},"adding_replicas":{}}`,
		`/brokers/topics/t/partitions/0/state {"leader":1,"leader_epoch":7,"isr":[1],"leader_recovery_state":1}`,
		`/config/topics/t {"config":{"segment.bytes":"14","message.timestamp.difference.max.ms":"1"}}`,
		`/config/brokers/<default> {"config":{"log.retention.ms":"1"}}`,
		`/config/users/a%20b/clients/c {"config":{"producer_byte_rate":"1"}}`,
		`/config/users/a {"config":{"SCRAM-SHA-256":"salt=YQ==,stored_key=YQ==,server_key=YQ==,iterations=4096"}}`,
		`/kafka-acl/Topic/t {"acls":[{"principal":"User:a\,b","permissionType":"Deny","operation":"Read","host":"*"}]}`,
		`/delegation_token/tokens/a {"owner":"User%3Aa","renewers":[],"issueTimestamp":1,"expiryTimestamp":2,"maxTimestamp":3,"tokenId":"a"}`,
		`/latest_producer_id_block {"block_end":"999"}`,
		"/consumers/g/offsets/t/0 5",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		result := Convert(parseTree(smallest+text), Options{})
		if blocked := slices.ContainsFunc(result.Findings, func(f Finding) bool { return f.Severity == Blocker }); blocked != (result.Export == nil) {
			t.Fatalf("%+v", result)
		}
		if result.Export != nil {
			checkRoundTrip(t, result.Export)
		}
	})
}
