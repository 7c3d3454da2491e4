package broker_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/metadata/policy"
)

func TestAdministrativeChangesAreLoggedOnce(t *testing.T) {
	n, ctx := startNoticeNode(t, "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\n"), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(n.client.OptValue(kgo.SeedBrokers).([]string)...), kgo.TransactionalID("x"),
		kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(10*time.Millisecond))
	must(nil, err)
	defer producer.Close()
	must(nil, producer.BeginTransaction())
	must(nil, produceTo(t, producer, "t", 0))
	n.ask(&kmsg.InitProducerIDRequest{TransactionalID: new("x"), TransactionTimeoutMillis: 10_000, ProducerID: -1, ProducerEpoch: -1})

	admin, offsets := kadm.NewClient(n.client), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}}
	retention := []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}
	must(admin.ValidateAlterTopicConfigs(ctx, retention, "t"))
	must(admin.AlterTopicConfigs(ctx, retention, "t", "missing"))
	must(nil, admin.CommitAllOffsets(ctx, "g", offsets))
	must(admin.DeleteGroup(ctx, "g"))
	must(admin.DeleteRecords(ctx, offsets))
	internal, err := admin.ListTopicsWithInternal(ctx, "__consumer_offsets")
	must(nil, err)
	id := uuid.UUID(internal["__consumer_offsets"].ID).String()
	exemption := policy.ExemptionKey("__consumer_offsets")
	must(admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: exemption, Value: &id}}))
	must(admin.DeleteTopic(ctx, "__consumer_offsets"))
	n.want(notice.StateTopicDeleted, "__consumer_offsets", "", "")
	n.ask(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: n.id,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "admin", Value: new("ERROR")}},
	}}})

	const from = " principal=User:ANONYMOUS client_id=kgo host=127.0.0.1"
	logs, want := n.logs.String(), []string{
		`create_topic topic=t partition_count=1 replication_factor=1 configs=""` + from + " via=Metadata",
		"create_topic topic=__transaction_state",
		"abort_transaction transactional_id=x" + from,
		`alter_configs topic=t configs="set retention.ms=60000"` + from,
		"create_topic topic=__consumer_offsets",
		"set_offsets group=g topic=t partitions=0:1" + from,
		"delete_group group=g" + from,
		"delete_records topic=t partitions=0:1" + from,
		`alter_configs broker=all configs="set ` + exemption + "=" + id + `"` + from,
		"delete_topic topic=__consumer_offsets" + from,
		`alter_configs broker_logger=1 configs="set admin=ERROR"` + from,
	}
	for _, line := range want {
		if !strings.Contains(logs, "action="+line) {
			t.Errorf("no line with %s", line)
		}
	}
	if t.Failed() || strings.Count(logs, adminlog.Message) != len(want) {
		t.Error(logs)
	}
}

func TestLostFilesOfTheOnlyReplicaAreReported(t *testing.T) {
	const first, second = "/00000000000000000000.log", "/00000000000000000001.log"
	for cause, harm := range map[string]func(disk vfs.FS, folder string) error{
		"folder is missing": func(disk vfs.FS, folder string) error { return disk.RemoveAll(folder) },
		"missing head":      func(disk vfs.FS, folder string) error { return disk.Remove(folder + first) },
		"reached offset 2 before": func(disk vfs.FS, folder string) error {
			f, err := disk.Open(folder+second, os.O_WRONLY|os.O_TRUNC, 0)
			if err != nil {
				return err
			}
			return f.Close()
		},
	} {
		t.Run(cause, func(t *testing.T) {
			const properties = nodeProperties + "log.dirs=/data/a\n"
			disk := formatted(t, properties)
			run := func(use func(n *noticeNode)) {
				logs := new(logBuffer)
				b, err := startNode(t, properties, disk, logs)
				if err != nil {
					t.Fatal(err)
				}
				defer stopNode(t, b)
				client := plain(t, b)
				defer client.Close()
				use(&noticeNode{t, client, logs, "1"})
			}
			run(func(n *noticeNode) {
				if err := n.produce(&kgo.Record{Topic: "t", Timestamp: time.Now().Add(-time.Hour)}, "segment.ms", "1"); err != nil {
					t.Fatal(err)
				}
				if err := produceTo(t, n.client, "t", 0); err != nil {
					t.Fatal(err)
				}
			})
			if err := harm(disk, "/data/a/t-0"); err != nil {
				t.Fatal(err)
			}
			run(func(n *noticeNode) { n.want(notice.RecordsLost, "t", "cause", cause) })
		})
	}
}
