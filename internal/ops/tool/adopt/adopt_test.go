package adopt

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// newNode returns a node whose log directory holds the given files.
func newNode(t *testing.T, files map[string][]byte) Node {
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return Node{FS: vfs.OS(), Config: &config.Node{LogDirs: []string{dir}, MetadataDir: dir}, User: CurrentUser()}
}

func requireFindings(t *testing.T, r *Report, want ...string) {
	t.Helper()
	if len(r.findings) != len(want) {
		t.Fatalf("got %v, want %q", r.findings, want)
	}
	for i, f := range r.findings {
		if got := fmt.Sprintf("%s: %s: %s", f.severity, f.title, f.why); !strings.HasPrefix(got, want[i]) {
			t.Errorf("got %q, want %q", got, want[i])
		}
	}
}

func TestLogs(t *testing.T) {
	old, err := os.ReadFile("../../../common/protocol/batch/testdata/v1-gzip.bin")
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(1, nil, []byte("value"), nil)
	current := b.Build()
	n := newNode(t, map[string][]byte{
		"damaged-0/00000000000000000000.log":      slices.Repeat([]byte{0xff}, 100),
		"archive-0/00000000000000000000.log":      old,
		"orders-0/00000000000000000000.log":       current,
		"half-written-0/00000000000000000000.log": current[:10],
		"preallocated-0/00000000000000000000.log": make([]byte, 100),
		"empty-0/00000000000000000000.log":        nil,
	})
	var r Report
	r.checkLogs(t.Context(), n)
	requireFindings(t, &r,
		"risk: not examined: "+filepath.Join(n.Config.MetadataDir, "damaged-0"),
		"advice: records in message format v0 or v1: archive:")
}

func TestOwnership(t *testing.T) {
	n := newNode(t, map[string][]byte{"meta.properties": nil, "orders-0/00000000000000000000.log": nil, "lost+found/x": nil})
	dir, owner := n.Config.MetadataDir, n.User
	deny := func(suffix string) User {
		return User{ID: owner.ID, Access: func(path string, _ uint32) error {
			if strings.HasSuffix(path, suffix) {
				return syscall.EACCES
			}
			return nil
		}}
	}
	for _, c := range []struct {
		user User
		want []string
	}{
		{owner, nil},
		{deny("lost+found"), nil},
		{deny(".log"), []string{"broken: files that this user cannot read and write: " + dir + "/orders-0/00000000000000000000.log:"}},
		{User{ID: owner.ID + 1, Access: owner.Access}, []string{"risk: files of another user: " + dir + "/meta.properties belongs"}},
	} {
		var r Report
		n.User = c.user
		r.checkOwnership(t.Context(), n)
		requireFindings(t, &r, c.want...)
	}
}

func TestKafkasReadOnlySnapshotsAreUsable(t *testing.T) {
	const snapshot = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
	const segment = "__cluster_metadata-0/00000000000000000000.log"
	const broken = "broken: files that this user cannot read and write: "
	n := newNode(t, map[string][]byte{snapshot: nil, snapshot + ".deleted": nil, segment: nil})
	dir := n.Config.MetadataDir + "/"
	for _, c := range []struct {
		file   string
		denied uint32
		want   []string
	}{
		{snapshot, unix.W_OK, nil},
		{snapshot + ".deleted", unix.W_OK, nil},
		{snapshot, unix.R_OK, []string{broken + dir + snapshot + ":"}},
		{segment, unix.W_OK, []string{broken + dir + segment + ":"}},
	} {
		n.User.Access = func(path string, mode uint32) error {
			if path == dir+c.file && mode&c.denied != 0 {
				return syscall.EACCES
			}
			return nil
		}
		var r Report
		r.checkOwnership(t.Context(), n)
		requireFindings(t, &r, c.want...)
	}
}

func TestTieredTopicNeedsAStore(t *testing.T) {
	d := image.NewDelta(image.New())
	for _, record := range []records.Metadata{
		&records.TopicRecord{Name: "orders", TopicID: uuid.UUID{1, 2}},
		&records.ConfigRecord{ResourceType: image.ResourceTopic, ResourceName: "orders", Name: config.TieredKey, Value: new("true")},
	} {
		if err := d.Replay(records.Versioned{Record: record}); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string][]string{"": {"risk: this node has no store for tiered storage: orders"}, config.KeyStoreURL + "=file:///remote": nil} {
		s, _, err := config.Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		var r Report
		r.checkTopicConfigs(Node{Static: s, Config: &config.Node{}}, d.Image())
		requireFindings(t, &r, want...)
	}
}

func TestTelemetry(t *testing.T) {
	d := image.NewDelta(image.New())
	subscription := &records.ConfigRecord{ResourceType: image.ResourceClientMetrics, ResourceName: "all", Name: "metrics", Value: new("*")}
	if err := d.Replay(records.Versioned{Record: subscription}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string][]string{
		"":                     nil,
		"metric.reporters=x.Y": {"risk: client telemetry would stop: subscriptions all: set weir.telemetry.otlp.endpoint"},
		"metric.reporters=x.Y\nweir.telemetry.otlp.endpoint=http://127.0.0.1:4318": nil,
	} {
		s, _, err := config.Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		var r Report
		r.checkTelemetry(config.NewEffective(s, nil, nil), d.Image())
		requireFindings(t, &r, want...)
	}
}

func TestDifferentDefaultsAreNamed(t *testing.T) {
	const (
		title   = "advice: Weir behaves differently by default: "
		factor  = title + "a new topic gets three replicas"
		acks    = title + "acks=1 waits for the commit"
		minimum = title + "a new cluster has min.insync.replicas=2, but this one has 1"
		flushes = title + "a write is acknowledged only once it is on disk"
		offsets = title + "a group's offsets do not expire"
		arrival = title + "retention counts from a record's arrival"
		aborted = title + "share groups skip aborted records"
	)
	for text, want := range map[string][]string{
		"": {factor, acks, offsets, arrival, aborted, flushes, minimum},

		"default.replication.factor=1\nlog.flush.interval.messages=9\noffsets.retention.minutes=60": {
			acks, arrival, aborted, flushes, minimum,
		},

		"min.insync.replicas=2\nweir.acks.one.commit.enable=true\nlog.flush.interval.messages=1": {
			factor, offsets, arrival, aborted,
		},
	} {
		s, _, err := config.Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		var r Report
		n := Node{Static: s, Config: &config.Node{Broker: true, Controller: true}}
		r.checkDefaults(n)
		r.checkFlushing(n, config.NewEffective(s, nil, nil))
		r.checkMinimum(n, config.NewEffective(s, nil, nil))
		requireFindings(t, &r, want...)

		var withoutMetadata Report
		withoutMetadata.checkBrokerConfigs(n, image.New())
		requireFindings(t, &withoutMetadata, slices.DeleteFunc(want, func(s string) bool { return s == minimum })...)
	}
}

func TestMetricsLoginIsNamed(t *testing.T) {
	const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
	for _, c := range []struct {
		settings string
		listener *config.HostPort
		want     bool
	}{
		{authorizer, &config.HostPort{}, true},
		{authorizer, nil, false},
		{"", &config.HostPort{}, false},
		{authorizer + config.KeyMetricsAnonymous + "=true", &config.HostPort{}, false},
	} {
		s, _, err := config.Load("f", []byte(c.settings), nil)
		if err != nil {
			t.Fatal(err)
		}
		var r Report
		r.checkDefaults(Node{Static: s, Config: &config.Node{Broker: true, MetricsListener: c.listener}})
		named := slices.ContainsFunc(r.findings, func(f finding) bool {
			return strings.Contains(f.why, "need a login")
		})
		if named != c.want {
			t.Errorf("%q with the listener %v: named is %v", c.settings, c.listener, named)
		}
	}
}
