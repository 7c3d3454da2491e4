package migration

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/test/harness/testnode"
)

// fingerprint describes every file and directory of a node's data.
func fingerprint(t *testing.T, n *testnode.Node) map[string]string {
	files := map[string]string{}
	check(t, filepath.WalkDir(n.LogDirs[0], func(path string, e fs.DirEntry, err error) error {
		check(t, err)
		info, err := e.Info()
		check(t, err)
		var content []byte
		if !e.IsDir() {
			content, err = os.ReadFile(path)
		}
		files[path] = fmt.Sprint(info.Mode(), info.ModTime(), sha256.Sum256(content))
		return err
	}))
	return files
}

// appendMetadata adds records to the metadata log of a stopped node, as another release could have.
func appendMetadata(t *testing.T, n *testnode.Node, recs ...records.Versioned) {
	stored, err := metalog.Inspect(vfs.OS(), n.LogDirs[0], uuid.Zero)
	check(t, err)
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = stored.End.Offset, stored.End.Epoch
	b := batch.NewBuilder(o)
	for _, r := range recs {
		b.Append(stored.TimestampMs, nil, records.AppendMetadata(nil, r), nil)
	}
	path := filepath.Join(n.LogDirs[0], metalog.PartitionDir, "00000000000000000000.log")
	log, err := os.ReadFile(path)
	check(t, err)
	check(t, os.WriteFile(path, append(log, b.Build()...), 0o644))
}

type change func(*testing.T, *testnode.Node)

func inFile(pairs ...string) change {
	return func(t *testing.T, n *testnode.Node) {
		for pair := range slices.Chunk(pairs, 2) {
			n.SetProp(t, pair[0], pair[1])
		}
	}
}

func inMetadata(recs ...records.Metadata) change {
	return func(t *testing.T, n *testnode.Node) {
		for _, r := range recs {
			appendMetadata(t, n, records.Versioned{Record: r})
		}
	}
}

func onTopic(key, value string) change {
	return inMetadata(image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "orders"}, key, &value).Record)
}

func onBroker(key, value string) change {
	return inMetadata(image.ConfigRecord(image.Resource{Type: image.ResourceBroker, Name: "1"}, key, &value).Record)
}

func withMeta(text string) change {
	return func(t *testing.T, n *testnode.Node) {
		text := text + "\ncluster.id=" + testnode.ClusterID + "\n"
		check(t, os.WriteFile(filepath.Join(n.LogDirs[0], "meta.properties"), []byte(text), 0o644))
	}
}

func without(name string) change {
	return func(t *testing.T, n *testnode.Node) { check(t, os.RemoveAll(filepath.Join(n.LogDirs[0], name))) }
}

func all(changes ...change) change {
	return func(t *testing.T, n *testnode.Node) {
		for _, c := range changes {
			c(t, n)
		}
	}
}

func zooKeeperFile(t *testing.T, n *testnode.Node) {
	text := fmt.Sprintf("broker.id=1\nzookeeper.connect=%s\nlisteners=PLAINTEXT://%s\nlog.dirs=%s\n", n.Controller, n.Addr, n.LogDirs[0])
	check(t, os.WriteFile(n.Properties(), []byte(text), 0o644))
}

func migration(state int8) change {
	return inMetadata(&records.ZkMigrationStateRecord{ZkMigrationState: state})
}

func feature(name string, level int16) change {
	return inMetadata(&records.FeatureLevelRecord{Name: name, FeatureLevel: level})
}

type verdictCase struct {
	name   string
	change change
	code   int
	causes []string // in the findings; with code 2, the first is also in the error of the start
}

func verdictCases() []verdictCase {
	const tls = "CONTROLLER:PLAINTEXT,PLAINTEXT:SSL"
	return []verdictCase{
		{"retired keys", all(inFile("log.message.format.version", "2.8"), onTopic("message.format.version", "2.8"),
			onBroker("log.message.timestamp.difference.max.ms", "9"), feature("share.version", 1)),
			0, []string{"log.message.format.version", "retired key (orders)", "difference.max.ms"}},
		{"finished migration", all(withMeta("version=0\nbroker.id=1"), migration(1), migration(3)), 0, nil},
		{"reporter and invalid retention", all(inFile("metric.reporters", "example.Reporter"), onTopic("retention.ms", "soon")),
			1, []string{"example.Reporter", "suspended"}},
		{"plug-ins", all(inFile("authorizer.class.name", "example.Rules", "create.topic.policy.class.name", "example.Policy"),
			onTopic("message.format.version", "2.8")), 2, []string{"example.Rules", "example.Policy", "retired key"}},
		{"stored plug-in", onBroker("principal.builder.class", "example.Names"), 2, []string{"example.Names"}},
		{"registry without logins", inFile("weir.registry.listener", "127.0.0.1:0", "super.users", "User:ANONYMOUS",
			"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"), 2, []string{"no listener requires a login"}},
		{"replica selector", inFile("replica.selector.class", "example.Near"), 2, []string{"example.Near"}},
		{"keystore", inFile("listener.security.protocol.map", tls, "ssl.keystore.location", "gone.jks", "ssl.keystore.password", "x"),
			2, []string{"gone.jks"}},
		{"tiered node", inFile("remote.log.storage.system.enable", "true"), 2, []string{"tiered storage"}},
		{"tiered topic", onTopic("remote.storage.enable", "true"), 2, []string{"tiered storage"}},
		{"another node", withMeta("version=1\nnode.id=7"), 2, []string{"node.id is 7"}},
		{"unformatted", without("meta.properties"), 2, []string{"no meta.properties"}},
		{"ZooKeeper file", all(withMeta("version=0\nbroker.id=1"), zooKeeperFile), 2, []string{"ZooKeeper mode"}},
		{"ZooKeeper directory", all(withMeta("version=0\nbroker.id=1"), without(metalog.PartitionDir)), 2, []string{"ZooKeeper mode"}},
		{"unfinished migration", migration(1), 2, []string{"migration from ZooKeeper is not finished"}},
		{"old metadata", feature("metadata.version", 4), 2, []string{"older than 3.3-IV3"}},
		{"new metadata", feature("metadata.version", 99), 2, []string{"newer than 4.4-IV2"}},
	}
}

func TestVerdictMatchesStart(t *testing.T) {
	template := testnode.New(t, testnode.Options{})
	template.Start(t)
	_, err := template.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders")
	check(t, err)
	testnode.Until(t, testnode.Patience, "the partition's directory", func() error {
		_, err := os.Stat(filepath.Join(template.LogDirs[0], "orders-0"))
		return err
	})
	if out := testnode.Weir(t, "", "adopt", template.Properties()); out.Code != 0 || !strings.Contains(out.Stdout, "Go: ") {
		t.Fatalf("beside a running node: %+v", out)
	}
	template.Stop(t)
	for _, c := range verdictCases() {
		t.Run(c.name, func(t *testing.T) {
			n := testnode.New(t, testnode.Options{})
			check(t, os.RemoveAll(n.LogDirs[0]))
			check(t, os.CopyFS(n.LogDirs[0], os.DirFS(template.LogDirs[0])))
			all(without(".lock"), c.change)(t, n)
			before := fingerprint(t, n)
			checkVerdict(t, n, c.code, c.causes...)
			if after := fingerprint(t, n); !maps.Equal(before, after) {
				t.Errorf("the directory changed from\n%v\nto\n%v", before, after)
			}
			if c.code < 2 {
				n.Start(t)
				return
			}
			n.Launch(t)
			testnode.Until(t, testnode.Patience, "a refused start", func() error {
				if n.Running() {
					return fmt.Errorf("node %d runs", n.ID)
				}
				return nil
			})
			if log := n.LogText(t); n.ExitCode() == 0 || !strings.Contains(log, c.causes[0]) {
				t.Errorf("the start ended with exit code %d, without %q", n.ExitCode(), c.causes[0])
			}
		})
	}
}

func TestAdoptPassesASecuredNode(t *testing.T) {
	security := &testnode.Security{Mechanisms: []string{"SCRAM-SHA-256"}, ControllerMechanism: "SCRAM-SHA-256"}
	checkVerdict(t, testnode.New(t, testnode.Options{Security: security}), 0)
}

func TestMisuseIsNoVerdict(t *testing.T) {
	for _, args := range [][]string{{"adopt"}, {"adopt", "file", "--force"}, {"adopt", "file", "--output", "xml"}, {"doctor", "--force"}} {
		if out := testnode.Weir(t, "", args...); out.Code != 64 || out.Stderr == "" {
			t.Errorf("%v: %+v", args, out)
		}
	}
}

func checkVerdict(t *testing.T, n *testnode.Node, code int, causes ...string) {
	t.Helper()
	out := testnode.Weir(t, "", "adopt", n.Properties(), "--output", "json")
	var findings []struct{ Severity, Title, Why string }
	if err := json.Unmarshal([]byte(out.Stdout), &findings); err != nil || out.Code != code {
		t.Fatalf("want JSON and exit code %d: %v\n%+v", code, err, out)
	}
	if code > 0 && findings[0].Severity != []string{1: "risk", 2: "broken"}[code] {
		t.Errorf("the first finding is not the worst:\n%s", out.Stdout)
	}
	for _, cause := range causes {
		if !strings.Contains(fmt.Sprint(findings), cause) {
			t.Errorf("no finding names %q:\n%s", cause, out.Stdout)
		}
	}
}

func TestAdoptPassesAShareGroup(t *testing.T) {
	testnode.NeedsInterop(t)
	n := testnode.New(t, testnode.Options{System: testnode.Apache, Props: map[string]string{"offsets.topic.num.partitions": "1"}})
	n.Start(t)
	client := n.Client(t)
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID, join.SubscribedTopicNames = "workers", "first", []string{"jobs"}
	testnode.Until(t, patience, "a share group", func() error {
		response, err := join.RequestWith(t.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.ErrorCode)
	})
	checkVerdict(t, n, 0)
}
