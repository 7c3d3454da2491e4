package broker_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/notice"
)

// noticeNode is a running node whose notices a test reads as the doctor does.
type noticeNode struct {
	*testing.T
	client *kgo.Client
	logs   *logBuffer
	id     string
}

func startNoticeNode(t *testing.T, more string) *noticeNode {
	properties, logs := nodeProperties+more, new(logBuffer)
	disk := formatted(t, properties)
	disk.SetNow(time.Now)
	b, err := startNode(t, properties, disk, logs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopNode(t, b) })
	_, node := settings(t, properties)
	return &noticeNode{t, plain(t, b), logs, fmt.Sprint(node.NodeID)}
}

func (n *noticeNode) ask(req kmsg.Request) kmsg.Response {
	n.Helper()
	res, err := n.client.Request(n.Context(), req)
	if err != nil {
		n.Fatal(err)
	}
	return res
}

// produce creates a topic with one setting, and returns the error of writing r to it.
func (n *noticeNode) produce(r *kgo.Record, key, value string) error {
	n.Helper()
	if _, err := kadm.NewClient(n.client).CreateTopic(n.Context(), 1, 1, map[string]*string{key: &value}, r.Topic); err != nil {
		n.Fatal(err)
	}
	return n.client.ProduceSync(n.Context(), r).FirstErr()
}

// want waits for a kind's line in the log, and finds the notice with a detail that contains evidence.
func (n *noticeNode) want(kind notice.Kind, subject, key, evidence string) {
	n.Helper()
	awaitLog(n.T, n.logs, kind.Message())
	res := n.ask(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: n.id, ConfigNames: []string{meaning.ReportNotices}},
	}}).(*kmsg.DescribeConfigsResponse)
	var all []notice.Notice
	if err := json.Unmarshal([]byte(*res.Resources[0].Configs[0].Value), &all); err != nil {
		n.Fatal(err)
	}
	if !slices.ContainsFunc(all, func(x notice.Notice) bool {
		return x.Kind == kind && x.Subject == subject && strings.Contains(x.Details[key], evidence)
	}) {
		n.Errorf("no %s of %s with %q in %s: %+v", kind, subject, evidence, key, all)
	}
}

func TestRefusedAndDeletedRecordsAreReported(t *testing.T) {
	n := startNoticeNode(t, "log.retention.check.interval.ms=100\nlog.initial.task.delay.ms=0\n")
	for _, c := range []struct {
		record               kgo.Record
		key, value, evidence string
		kind                 notice.Kind
	}{
		{kgo.Record{Topic: "ahead", Timestamp: time.Now().Add(48 * time.Hour)}, "retention.ms", "1000", "out of range", notice.TimestampRefused},
		{kgo.Record{Topic: "large", Value: []byte("x")}, "max.message.bytes", "20", "value of 20", notice.BatchTooLarge},
		{kgo.Record{Topic: "inflating", Value: make([]byte, 5000)}, "max.decompressed.message.bytes", "99", "bytes=99", notice.BatchTooLarge},
		{kgo.Record{Topic: "keyed"}, "cleanup.policy", "compact", "without key", notice.UnkeyedRecords},
	} {
		if n.produce(&c.record, c.key, c.value) == nil {
			t.Fatalf("%s was accepted", c.record.Topic)
		}
		n.want(c.kind, c.record.Topic, "cause", c.evidence)
	}
	if err := n.produce(&kgo.Record{Topic: "tiny"}, "retention.bytes", "0"); err != nil {
		t.Fatal(err)
	}
	n.want(notice.RetentionBytesDeleted, "tiny", "setting", "retention.bytes=0")

	consumer, err := kgo.NewClient(append(n.client.Opts(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"tiny": {0: kgo.NewOffset().At(0)}}))...)
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	n.want(notice.OffsetOutOfRange, "tiny", "log_start", "1")
}

func TestRefusedMembersAndProducersAreReported(t *testing.T) {
	n := startNoticeNode(t, "")
	createIn(t, n.client, "t", 1)
	n.ask(&kmsg.JoinGroupRequest{Group: "hasty", SessionTimeoutMillis: 1, ProtocolType: "consumer"})
	n.want(notice.GroupSessionTimeout, "hasty", "setting", "group.min.session.timeout.ms=")
	n.ask(&kmsg.JoinGroupRequest{Group: "mute", SessionTimeoutMillis: 30_000, ProtocolType: "consumer"})
	n.want(notice.GroupProtocolMismatch, "mute", "error", "INCONSISTENT_GROUP_PROTOCOL")
	n.ask(&kmsg.LeaveGroupRequest{Group: "slow", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m", Reason: new("consumer poll timeout has expired.")}}})
	n.want(notice.GroupMemberSlow, "slow", "member", "m")

	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "t", Metadata: strings.Repeat("x", 5000)})
	if err := kadm.NewClient(n.client).CommitAllOffsets(t.Context(), "wordy", offsets); err == nil {
		t.Fatal("the commit was accepted")
	}
	n.want(notice.GroupCommitRefused, "wordy", "error", "OFFSET_METADATA_TOO_LARGE")
	n.ask(&kmsg.InitProducerIDRequest{TransactionalID: new("job"), TransactionTimeoutMillis: 3_600_000, ProducerID: -1, ProducerEpoch: -1})
	n.want(notice.TransactionTimeoutRefused, "job", "setting", "transaction.max.timeout.ms=900000")
	n.ask(&kmsg.EndTxnRequest{TransactionalID: "gone", ProducerID: 7})
	n.want(notice.TransactionalIDExpired, "gone", "error", "INVALID_PRODUCER_ID_MAPPING")
}
