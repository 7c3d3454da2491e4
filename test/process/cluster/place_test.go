package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/test/harness/testnode"
)

// commitAged commits offset 7 in t-0 with the oldest request that carries the time of the commit.
func commitAged(t *testing.T, n *testnode.Node, age time.Duration, groups ...string) {
	t.Helper()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 1)
	client := n.Client(t, kgo.MaxVersions(versions))
	row := kmsg.OffsetCommitRequestTopicPartition{Offset: 7, Timestamp: time.Now().Add(-age).UnixMilli()}
	for _, id := range groups {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = id
		req.Topics = []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{row}},
		}
		res, err := req.RequestWith(t.Context(), client)
		noError(t, err)
		noError(t, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode))
	}
}

func TestRestingGroupKeepsItsPlaceAmongAbandonedOnes(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	n := testnode.New(t, testnode.Options{Props: map[string]string{
		"weir.groups.max.bytes":               "200000", // about 120 groups
		"offsets.retention.check.interval.ms": "10",
		"offsets.topic.num.partitions":        "4",
	}})
	n.Start(t)
	ctx, admin := t.Context(), n.Admin(t)
	_, err := admin.CreateTopic(ctx, 1, 1, nil, "t")
	noError(t, err)
	noError(t, admin.CommitAllOffsets(ctx, "recent", kadm.OffsetsList{{Topic: "t", At: 7}}.Offsets()))
	commitAged(t, n, 8*day, "resting")
	var abandoned []string
	for i := range 104 {
		abandoned = append(abandoned, fmt.Sprint("job-", i))
	}
	commitAged(t, n, 2000*day, abandoned...)
	deleted, err := admin.DeleteGroups(ctx, abandoned...) // which fails for one that has given way
	noError(t, err)
	noError(t, deleted.Error())

	_, err = admin.CreatePartitions(ctx, 1, "t")
	noError(t, err)
	expectPlace := func() {
		testnode.Until(t, testnode.Patience, "the resting group has both offsets", func() error {
			got, err := admin.FetchOffsets(ctx, "resting")
			if err != nil {
				return err
			}
			added, hasAdded := got.Lookup("t", 1)
			if got["t"][0].At != 7 || !hasAdded || added.At != 0 {
				return fmt.Errorf("its offsets are %+v", got)
			}
			return nil
		})
	}
	expectPlace()
	n.Kill(t)
	n.Start(t)
	expectPlace()
}
