package doctor_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/test/harness/testnode"
)

func TestTopicThatIsDeletedDuringTheExaminationIsNoFault(t *testing.T) {
	t.Parallel()
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(1, testnode.Member{})})
	cluster.Start(t)
	app := cluster.Node(1).Client(t, kgo.AllowAutoTopicCreation())
	c, err := client.Connect(client.Options{Bootstrap: cluster.Node(1).Addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, step := range []string{"offline", "settings", "mirrors", "transactions"} {
		if err := app.ProduceSync(t.Context(), &kgo.Record{Topic: step}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		deleted := false
		seen, err := doctor.Collect(t.Context(), c, doctor.Options{Status: func(status string) {
			if strings.HasPrefix(status, "examining "+step) {
				_, err := kadm.NewClient(app).DeleteTopic(t.Context(), step)
				deleted = err == nil
			}
		}})
		if err != nil || !deleted {
			t.Fatalf("%s: deleted %t, %v", step, deleted, err)
		}
		if len(seen.Unread) > 0 {
			t.Errorf("%s: %v", step, seen.Unread)
		}
	}
}
