package setting

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/weirtest"
)

var allBrokers = client.Resource{Type: kmsg.ConfigResourceTypeBroker}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// planEdits plans edits that are written as KEY=VALUE, or as KEY alone for a reset.
func planEdits(t *testing.T, c *client.Client, of client.Resource, words ...string) *Change {
	t.Helper()
	source := of
	if of.Name == "" {
		source = client.BrokerResource(1)
	}
	current, err := ReadToShow(t.Context(), c, source)
	must(t, err)
	var edits []Edit
	for _, word := range words {
		edit := Edit{Key: word}
		if key, value, isSet := strings.Cut(word, "="); isSet {
			edit = Edit{Key: key, Value: &value}
		}
		edits = append(edits, edit)
	}
	plan, err := Plan(t.Context(), c, of, source, current, edits)
	must(t, err)
	return plan
}

func TestVerdicts(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Setting("weir.sync.enable", "true"),
		weirtest.Topic("plain", 1), weirtest.Topic("edited", 1),
		weirtest.Topic("long", 1, "retention.ms=8640000000"), weirtest.Topic("short", 1, "retention.ms=86400000"),
		weirtest.Topic("table", 1, "cleanup.policy=compact"), weirtest.Topic("own", 1, "min.insync.replicas=2"))
	c, err := client.Open(client.Options{Bootstrap: cluster.Bootstrap()}, client.Properties{})
	must(t, err)
	defer c.Close()

	t.Run("risks", func(t *testing.T) { testRisks(t, c) })
	t.Run("stale preview", func(t *testing.T) { testStalePreview(t, c) })
	t.Run("a broker is down", func(t *testing.T) {
		const longer = "log.retention.ms=8640000000"
		if risks := planEdits(t, c, allBrokers, longer).Risks; len(risks) > 0 {
			t.Errorf("with all brokers up: %v", risks)
		}
		cluster.Node(3).Stop()
		risks := planEdits(t, c, allBrokers, longer).Risks
		if len(risks) != 1 || !strings.Contains(risks[0].Text, "old value is unknown") {
			t.Errorf("the stopped broker may keep records for longer, but the risks are %v", risks)
		}
	})
}

func testRisks(t *testing.T, c *client.Client) {
	topic, broker := client.TopicResource, client.BrokerResource(1)
	deletes, stops := []admin.RiskKind{admin.RiskDeletesRecords}, []admin.RiskKind{admin.RiskStopsWrites}
	loses, breaks := []admin.RiskKind{admin.RiskLosesWrites}, []admin.RiskKind{admin.RiskBreaksRule}
	for _, row := range []struct {
		of    client.Resource
		edit  string
		want  []admin.RiskKind
		says  string // in a risk or a note
		omits string
	}{
		{of: topic("plain"), edit: "retention.ms=86400000", want: deletes, says: "will reach back to"},
		{of: topic("plain"), edit: "retention.ms= 86400000 ", want: deletes},
		{of: topic("plain"), edit: "retention.ms=8640000000", omits: "will reach back to"},
		{of: topic("plain"), edit: "retention.ms=-1"},
		{of: topic("plain"), edit: "retention.ms", says: "is not set for topic plain"},
		{of: topic("long"), edit: "retention.ms", want: deletes, says: "follow the removed retention.ms"},
		{of: topic("short"), edit: "retention.ms"},
		{of: topic("table"), edit: "cleanup.policy=delete", want: deletes},
		{of: topic("table"), edit: "cleanup.policy=compact"},
		{of: topic("plain"), edit: "weir.sync.enable=false", want: deletes},
		{of: topic("plain"), edit: "unclean.leader.election.enable=TRUE", want: deletes},
		{of: topic("plain"), edit: "min.insync.replicas=3", want: stops},
		{of: topic("plain"), edit: "min.insync.replicas=1", want: loses},
		{of: topic("plain"), edit: "min.insync.replicas=2"},
		{of: topic("own"), edit: "min.insync.replicas"},
		{of: topic("plain"), edit: "max.message.bytes=10", want: stops},
		{of: topic("plain"), edit: "compression.type=zstd"},

		{of: allBrokers, edit: "log.retention.ms=86400000", want: deletes, says: "does not set retention.ms itself"},
		{of: broker, edit: "log.retention.ms=86400000", want: deletes},
		{of: allBrokers, edit: "min.insync.replicas=3", want: stops, says: "plain", omits: " own"},
		{of: allBrokers, edit: "min.insync.replicas=1", want: loses, says: "only one disk"},
		{of: allBrokers, edit: "min.insync.replicas", says: "The default is 2"},
		{of: allBrokers, edit: "weir.topic.rule.min.partitions=3", want: breaks, says: "num.partitions"},
		{of: allBrokers, edit: "weir.topic.rule.max.partitions=3"},
		{of: allBrokers, edit: "weir.topic.rule.name.pattern=[^p].*", want: breaks, says: "plain", omits: "table"},
		{of: allBrokers, edit: "weir.topic.rule.name.pattern=[a-z]+"},
		{of: broker, edit: "weir.topic.rule.max.partitions=3", want: []admin.RiskKind{admin.RiskNoEffect}},
	} {
		plan := planEdits(t, c, row.of, row.edit)
		var kinds []admin.RiskKind
		text := strings.Join(plan.Notes, "\n")
		for _, risk := range plan.Risks {
			kinds = append(kinds, risk.Kind)
			text += "\n" + risk.Text
		}
		isTextRight := strings.Contains(text, row.says) && (row.omits == "" || !strings.Contains(text, row.omits))
		if !slices.Equal(kinds, row.want) || !isTextRight {
			t.Errorf("%s of %s: got the kinds %v, want %v\n%s", row.edit, plan.Subject(), kinds, row.want, text)
		}
	}
}

func testStalePreview(t *testing.T, c *client.Client) {
	of := client.TopicResource("edited")
	longer := planEdits(t, c, of, "retention.ms=864000000")
	unrelated := planEdits(t, c, of, "compression.type=zstd")
	must(t, longer.Recheck(t.Context(), c))

	// After this change, the first plan would shorten the retention without having said so.
	must(t, planEdits(t, c, of, "retention.ms=-1").Run(t.Context(), c))
	var err error
	admin.Await(t.Context(), func() bool { // Another broker may not have the change yet.
		err = longer.Recheck(t.Context(), c)
		return err != nil
	})
	if _, isRefusal := errors.AsType[admin.Refusal](err); !isRefusal {
		t.Errorf("the outdated plan: %v", err)
	}
	must(t, unrelated.Recheck(t.Context(), c))
}

func TestParseEdits(t *testing.T) {
	edits, err := ParseEdits([]string{" retention.ms =1d"})
	if err != nil || edits[0].Key != "retention.ms" || *edits[0].Value != "86400000" {
		t.Errorf("got %v, %v", edits, err)
	}
	for want, pairs := range map[string][]string{
		"is set twice":   {"retention.ms=1d", "retention.ms =2d"},
		"setting 2 of 2": {"ssl.key.password=open", "sesame"},
	} {
		_, err := ParseEdits(pairs)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: got %v, want %q", pairs, err, want)
		}
	}
}
