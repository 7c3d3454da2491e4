package restore

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/backup"
	"weir/test/harness/testnode"
)

func testLiveUnusedPositions(t *testing.T, f *liveFixture) {
	bills := f.newTopic("bills", 0)
	f.addRecords(bills, 0, 0, 1, 2, 3)
	point := backup.Point{Topics: []backup.Topic{bills}}
	for _, id := range []string{"stays", "dies", "stalls", "shares"} {
		g := groupAt(id, "bills", 1)
		g.Share = id == "shares"
		point.Groups = append(point.Groups, g)
	}
	f.commit(point)
	f.restore(0, "--topic bills --execute")
	f.restore(0, "--topic bills --as spare --execute")
	f.finish(0, "--topic spare", `group "stays" could lose`)
	f.expectPosition("stays", "spare", 1, "old")
	f.expectLag("stays", "spare", 3)
	f.expectLag("stays", "bills", 3)
	f.run(0, "group describe shares", "has not used: spare")
	described := strings.Join(strings.Fields(f.run(0, "group describe stays -o json")), "")
	if !strings.Contains(described, `"lag":6,"lagComplete":true`) ||
		!strings.Contains(described, `"unused":["spare"]`) {
		t.Errorf("want the lag of both topics, and the unused one: %s", described)
	}

	check(t, f.admin.CommitAllOffsets(t.Context(), "dies", kadm.Offsets{"spare": {0: {At: 2, LeaderEpoch: -1}}}))
	f.expectLag("dies", "spare", 2)
	member := f.node.Client(t, kgo.ConsumerGroup("stalls"), kgo.ConsumeTopics("spare"), kgo.DisableAutoCommit())
	check(t, member.PollFetches(t.Context()).Err())
	f.expectLag("stalls", "spare", 3)
	member.Close()

	f.run(0, "topic empty spare --yes")
	f.finish(0, "--topic spare --execute")
	if report := f.awaitDoctor("group dies has missed"); strings.Contains(report, "group stays") {
		t.Error(report)
	}
	f.run(0, "produce spare new")
	f.expectLag("stays", "spare", 4)
	f.run(0, "topic delete spare bills --yes")
}

// expectLag checks partition 0 in the metrics and in weir group describe.
func (f *liveFixture) expectLag(group, topic string, lag int) {
	f.t.Helper()
	want := fmt.Sprintf("kafka_consumergroup_lag_sum{consumergroup=%q,topic=%q} %d\n", group, topic, lag)
	testnode.Until(f.t, testnode.Patience, "the lag", func() error {
		response, err := http.Get("http://" + f.node.Prop(metricsKey) + "/metrics")
		check(f.t, err)
		served, err := io.ReadAll(response.Body)
		check(f.t, err, response.Body.Close())
		if !strings.Contains(string(served), want) {
			return fmt.Errorf("the metrics lack %s", want)
		}
		return nil
	})
	row := regexp.MustCompile(fmt.Sprintf(`%s +0 +\d+ +\d+ +%d\b`, topic, lag))
	if !row.MatchString(f.run(0, "group describe "+group)) {
		f.t.Fatalf("group %s is not shown with a lag of %d in %s", group, lag, topic)
	}
}
