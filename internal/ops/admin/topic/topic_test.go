package topic

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/reader"
	"weir/weirtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

// expectRisks checks the kinds of a preview's risks, and that one of their texts says something.
func expectRisks(t *testing.T, p admin.Preview, says string, want ...admin.RiskKind) {
	t.Helper()
	var kinds []admin.RiskKind
	var text strings.Builder
	for _, risk := range p.Risks {
		kinds = append(kinds, risk.Kind)
		text.WriteString(risk.Text)
	}
	if !slices.Equal(kinds, want) || !strings.Contains(text.String(), says) {
		t.Errorf("got %v, want the kinds %v and %q", p.Risks, want, says)
	}
}

func describe(t *testing.T, c *client.Client, name string) admin.Topic {
	t.Helper()
	topic, err := admin.DescribeTopic(t.Context(), c, name)
	must(t, err)
	return topic
}

func write(t *testing.T, c *client.Client, topic string, count int) {
	t.Helper()
	for range count {
		must(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr())
	}
}

func TestVerdicts(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Nodes(3), weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Topic("orders", 1), weirtest.Topic("unread", 1), weirtest.Topic("table", 1, "cleanup.policy=compact"))
	c, err := client.Open(client.Options{Bootstrap: cluster.Bootstrap()}, client.Properties{})
	must(t, err)
	defer c.Close()
	// The group billing has read four of the ten orders.
	write(t, c, "orders", 10)
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 4, -1)
	must(t, kadm.NewClient(client.Library(c)).CommitAllOffsets(t.Context(), "billing", offsets))

	t.Run("creation", func(t *testing.T) { testCreation(t, c) })
	t.Run("growth", func(t *testing.T) { testGrowth(t, c) })
	t.Run("deletion", func(t *testing.T) { testDeletion(t, c) })
	t.Run("trim", func(t *testing.T) { testTrim(t, c) })
}

func newRequest(name string, replicas int16, settings ...string) kmsg.CreateTopicsRequestTopic {
	request := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: replicas}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		request.Configs = append(request.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return request
}

func testCreation(t *testing.T, c *client.Client) {
	for name, row := range map[string]struct {
		request kmsg.CreateTopicsRequestTopic
		want    []admin.RiskKind
	}{
		"defaults":         {newRequest("new", -1), nil},
		"long retention":   {newRequest("new", 3, "retention.ms=8640000000"), nil},
		"tiny retention":   {newRequest("new", 3, "retention.ms=30"), []admin.RiskKind{admin.RiskKeepsLittle}},
		"no spare replica": {newRequest("new", -1, "min.insync.replicas=3"), []admin.RiskKind{admin.RiskStopsWrites}},
		"two replicas":     {newRequest("new", 2), []admin.RiskKind{admin.RiskLosesWrites}},
		"no syncs":         {newRequest("new", 3, "weir.sync.enable= false"), []admin.RiskKind{admin.RiskLosesWrites}},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := PlanCreation(t.Context(), c, row.request)
			must(t, err)
			expectRisks(t, plan.Preview, "", row.want...)
		})
	}
	for want, request := range map[string]kmsg.CreateTopicsRequestTopic{
		"themselves":     newRequest("__transaction_state", 3),
		"already exists": newRequest("orders", 3),
		"retention.ms":   newRequest("new", 3, "retenton.ms=1"),
	} {
		_, err := PlanCreation(t.Context(), c, request)
		expectError(t, err, want)
	}
	_, _, err := PlanCreations(t.Context(), c, newRequest("", 3), []string{"a.b", "a_b"})
	expectError(t, err, "collides with a.b")
	if _, err := admin.DescribeTopic(t.Context(), c, "new"); err == nil {
		t.Error("a plan has created its topic")
	}
}

func testGrowth(t *testing.T, c *client.Client) {
	orders := describe(t, c, "orders")
	plan, err := PlanGrowth(t.Context(), c, orders, 2, false)
	must(t, err)
	expectRisks(t, plan.Preview, "Keys will map to other partitions", admin.RiskMovesKeys)
	if text := plan.Risks[0].Text; strings.Contains(text, "compacted") {
		t.Errorf("orders is not compacted, but the warning is: %s", text)
	}
	plan, err = PlanGrowth(t.Context(), c, describe(t, c, "table"), 2, false)
	must(t, err)
	expectRisks(t, plan.Preview, "is compacted, so the old values of those keys stay", admin.RiskMovesKeys)
	_, err = PlanGrowth(t.Context(), c, orders, 1, false)
	expectError(t, err, "partitions cannot be removed")
	_, err = PlanGrowth(t.Context(), c, describe(t, c, "__consumer_offsets"), 99, false)
	expectError(t, err, "must stay as it is")
}

func testDeletion(t *testing.T, c *client.Client) {
	plan, err := PlanDeletion(t.Context(), c, describe(t, c, "orders"))
	must(t, err)
	expectRisks(t, plan.Preview, "up to 6 unread records", admin.RiskSkipsRecords)

	unread := describe(t, c, "unread")
	plan, err = PlanDeletion(t.Context(), c, unread)
	must(t, err)
	expectRisks(t, plan.Preview, "")
	_, err = PlanDeletion(t.Context(), c, unread, describe(t, c, "__consumer_offsets"))
	expectError(t, err, "must stay as it is")
}

func testTrim(t *testing.T, c *client.Client) {
	planTrim := func(name string, before int64) (*Trim, error) {
		topic := describe(t, c, name)
		return PlanTrim(t.Context(), c, topic, topic.Partitions, reader.Position{Offset: before})
	}
	plan, err := planTrim("orders", 4)
	must(t, err)
	expectRisks(t, plan.Preview, "")
	plan, err = planTrim("orders", 7)
	must(t, err)
	expectRisks(t, plan.Preview, "3 by the deletion", admin.RiskSkipsRecords)
	_, err = planTrim("orders", 11)
	expectError(t, err, "ends at offset 10")
	_, err = planTrim("table", 0)
	expectError(t, err, "cleanup.policy=compact")

	// Records that arrive after the preview stay.
	plan, err = planTrim("orders", math.MaxInt64)
	must(t, err)
	write(t, c, "orders", 2)
	_, err = plan.Run(t.Context(), c)
	must(t, err)
	left := ReadExtents(t.Context(), c, []admin.Topic{describe(t, c, "orders")})[0][0]
	if plan.Records != 10 || left.Low != 10 || left.High != 12 {
		t.Errorf("the plan counted %d records, and left %+v", plan.Records, left)
	}
}

func TestFailedRequestEndsTheChanges(t *testing.T) {
	failure := errors.New("the request timed out")
	results := changeInBatches([]string{"a", "b", "c"}, 1, func(batch []string) ([]admin.TopicResult, error) {
		if batch[0] == "b" {
			return nil, failure
		}
		return []admin.TopicResult{{Topic: batch[0]}}, nil
	})
	want := []admin.TopicResult{{Topic: "a"}, {Topic: "b", Err: failure}, {Topic: "c", Err: errNotTried}}
	if !slices.Equal(results, want) {
		t.Errorf("got %v", results)
	}
}
