package fuzz

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/test/harness/testnode"
)

func wantCode(t *testing.T, got int16, want *kerr.Error) {
	t.Helper()
	if got != want.Code {
		t.Errorf("got %v, want %s", kerr.ErrorForCode(got), want.Message)
	}
}

// wantRefused expects the node to close the connection, log the reason and keep serving.
func wantRefused(t *testing.T, n *target, req kmsg.Request, reason string) {
	t.Helper()
	if _, err := exchange(n.Addr, "test", req); !errors.Is(err, io.EOF) {
		t.Errorf("got %v, want a closed connection", err)
	}
	call[*kmsg.MetadataResponse](t, n.Addr, &kmsg.MetadataRequest{})
	if !strings.Contains(n.LogText(t), reason) {
		t.Errorf("the log lacks %q", reason)
	}
}

func commitRequest(group, metadata string, times int) *kmsg.OffsetCommitRequest {
	partitions := slices.Repeat(list(kmsg.OffsetCommitRequestTopicPartition{Metadata: &metadata}), times)
	return &kmsg.OffsetCommitRequest{Version: 8, Group: group, Generation: -1, Topics: list(
		kmsg.OffsetCommitRequestTopic{Topic: "t", Partitions: partitions},
	)}
}

func fetchRequest(version int16) *kmsg.FetchRequest {
	return &kmsg.FetchRequest{Version: version, ReplicaID: -1, MaxBytes: 50 << 20, Topics: list(kmsg.FetchRequestTopic{
		Topic: "t", Partitions: list(kmsg.FetchRequestTopicPartition{CurrentLeaderEpoch: -1, PartitionMaxBytes: 50 << 20}),
	})}
}

func startWithTopic(t *testing.T, configs map[string]*string) *target {
	n := startTarget(t, testnode.Options{})
	n.createTopic(t, "t", 1, configs)
	return n
}

// overlong adds a byte to the longest string of a flexible request, because kmsg refuses to encode such a string.
type overlong struct{ kmsg.Request }

func (r overlong) AppendTo(dst []byte) []byte {
	encodeString := func(n int) []byte { return kbin.AppendCompactBytes(nil, bytes.Repeat([]byte("a"), n)) }
	return bytes.Replace(r.Request.AppendTo(dst), encodeString(wire.MaxString), encodeString(wire.MaxString+1), 1)
}

func TestOverlongStringsCloseOnlyTheirConnection(t *testing.T) {
	n, long := startWithTopic(t, nil), strings.Repeat("a", wire.MaxString)
	for _, req := range []kmsg.Request{
		commitRequest(long, "", 1),
		&kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &long, TransactionTimeoutMillis: 1000},
		&kmsg.ConsumerGroupHeartbeatRequest{Group: "g", SubscribedTopicNames: list(long), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}},
		&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: list(kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs:      list(kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: long, Value: new("1")}),
		})},
	} {
		wantRefused(t, n, overlong{req}, "a string of 32768 bytes exceeds the limit")
	}
}

func TestLongestClientIDCanJoinAGroup(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	res, err := exchange(n.Addr, strings.Repeat("c", wire.MaxString), &kmsg.JoinGroupRequest{
		Group: "g", SessionTimeoutMillis: 300_000, ProtocolType: "p", Protocols: list(kmsg.JoinGroupRequestProtocol{Name: "n"}),
	})
	must(t, err)
	joined := res.(*kmsg.JoinGroupResponse)
	synced := call[*kmsg.SyncGroupResponse](t, n.Addr, &kmsg.SyncGroupRequest{
		Group: "g", Generation: joined.Generation, MemberID: joined.MemberID,
	})
	must(t, kerr.ErrorForCode(synced.ErrorCode))
}

func TestErrorMessageFitsAString(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	res := call[*kmsg.CreateTopicsResponse](t, n.Addr, &kmsg.CreateTopicsRequest{Version: 4, Topics: list(
		kmsg.CreateTopicsRequestTopic{Topic: strings.Repeat("a", wire.MaxString)},
	)})
	if m := res.Topics[0].ErrorMessage; m == nil || !strings.HasSuffix(*m, "max allowed length 249") {
		t.Error("the message lacks the reason")
	}
}

func TestOversizedCommitIsRefusedBeforeItIsBuilt(t *testing.T) {
	n := startWithTopic(t, nil)
	wantRefused(t, n, commitRequest(strings.Repeat("g", wire.MaxString), "", 3000), "repeated for each entry")
}

func TestOversizedListsAreRefused(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	join := &kmsg.JoinGroupRequest{Group: "g", Protocols: make([]kmsg.JoinGroupRequestProtocol, 101)}
	wantCode(t, call[*kmsg.JoinGroupResponse](t, n.Addr, join).ErrorCode, kerr.InvalidRequest)
	subscribe := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "m", MemberEpoch: 1, SubscribedTopicNames: make([]string, 100_001)}
	wantCode(t, call[*kmsg.ConsumerGroupHeartbeatResponse](t, n.Addr, subscribe).ErrorCode, kerr.InvalidRequest)
	filter := &kmsg.ListGroupsRequest{Version: 4, StatesFilter: make([]string, 101)}
	wantCode(t, call[*kmsg.ListGroupsResponse](t, n.Addr, filter).ErrorCode, kerr.InvalidRequest)
}

func TestVoteCannotExhaustTheEpochs(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	res := call[*kmsg.VoteResponse](t, n.Controller, &kmsg.VoteRequest{Topics: list(kmsg.VoteRequestTopic{
		Topic: "__cluster_metadata", Partitions: list(kmsg.VoteRequestTopicPartition{CandidateID: 2, CandidateEpoch: math.MaxInt32}),
	})})
	wantCode(t, res.Topics[0].Partitions[0].ErrorCode, kerr.InvalidRequest)
	n.createTopic(t, "t", 1, nil)
}

func TestStrayMarkersLeaveCoordinatorsLoadable(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	for topic, producer := range map[string]int64{"__transaction_state": 7, "__consumer_offsets": -1} {
		call[kmsg.Response](t, n.Addr, &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: list(kmsg.WriteTxnMarkersRequestMarker{
			ProducerID: producer,
			Committed:  true,
			Topics:     list(kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: list[int32](0, 1, 2)}),
		})})
	}
	n.Stop(t)
	n.start(t)
	testnode.Until(t, testnode.Patience, "both coordinators", func() error {
		id := call[*kmsg.InitProducerIDResponse](t, n.Addr, &kmsg.InitProducerIDRequest{
			TransactionalID: new("x"), TransactionTimeoutMillis: 1000,
		})
		offsets := call[*kmsg.OffsetFetchResponse](t, n.Addr, &kmsg.OffsetFetchRequest{Version: 5, Group: "g"})
		return errors.Join(kerr.ErrorForCode(id.ErrorCode), kerr.ErrorForCode(offsets.ErrorCode))
	})
}

func TestNegativeBrokerIDIsRefused(t *testing.T) {
	n, w := startTarget(t, testnode.Options{}), new(world)
	w.discoverAPIs(t, n.Controller, true)
	res := call[*kmsg.BrokerRegistrationResponse](t, n.Controller, &kmsg.BrokerRegistrationRequest{
		Version: 3, BrokerID: -1, ClusterID: testnode.ClusterID, Features: w.features, LogDirs: list([16]byte{1}),
	})
	wantCode(t, res.ErrorCode, kerr.InvalidRegistration)
}

// The controller's listener skips the checks that a broker makes of its own settings.
func TestExtremeBrokerSettingsStopNothing(t *testing.T) {
	sinkPort := startSink(t)
	n := startTarget(t, testnode.Options{Props: map[string]string{"log.cleaner.backoff.ms": "10"}})
	w := newWorld(t, n, sinkPort, false)
	for round, value := range list(-1, 0, 1, math.MaxInt32, math.MaxInt64) {
		for _, key := range w.configs[kmsg.ConfigResourceTypeBroker] {
			call[kmsg.Response](t, n.Controller, &kmsg.IncrementalAlterConfigsRequest{Resources: list(kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeBroker,
				Configs:      list(kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key.Name, Value: new(strconv.Itoa(value))}),
			})})
		}
		topic := fmt.Sprint("after-", round)
		n.createTopic(t, topic, 1, map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("1"), "max.message.bytes": new("1000"),
			"min.compaction.lag.ms": new("0"), "min.cleanable.dirty.ratio": new("0"), "message.timestamp.type": new("LogAppendTime"),
		})
		for range 20 {
			must(t, n.produce(topic, oneRecord(1)))
		}
	}
	n.Stop(t)
	n.start(t)
}

func TestOversizedResponsesAreRefused(t *testing.T) {
	n := startWithTopic(t, nil)
	broker := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}
	res := call[*kmsg.DescribeConfigsResponse](t, n.Addr, &kmsg.DescribeConfigsRequest{
		Version: 4, IncludeSynonyms: true, IncludeDocumentation: true, Resources: slices.Repeat(list(broker), 20_000),
	})
	wantCode(t, res.Resources[0].ErrorCode, kerr.InvalidRequest)
	call[*kmsg.OffsetCommitResponse](t, n.Addr, commitRequest("g", strings.Repeat("m", 4096), 1))
	wantRefused(t, n, &kmsg.OffsetFetchRequest{Version: 5, Group: "g", Topics: list(
		kmsg.OffsetFetchRequestTopic{Topic: "t", Partitions: make([]int32, 100_000)},
	)}, "response too large")
}

// Both requests would fit the limit if only the fields of their responses counted. Each would take twice as much memory.
func TestEncodingsAndWritesCountAsMemory(t *testing.T) {
	n := startWithTopic(t, nil)
	for id := range int64(33) {
		o := batch.NewOptions()
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = id, 0, 0
		b := batch.NewBuilder(o)
		b.Append(time.Now().UnixMilli(), nil, nil, nil)
		must(t, n.produce("t", b.Build()))
	}
	wantRefused(t, n, &kmsg.DescribeProducersRequest{Topics: list(
		kmsg.DescribeProducersRequestTopic{Topic: "t", Partitions: make([]int32, 110_000)},
	)}, "response too large")
	rows := make([]kmsg.InitializeShareGroupStateRequestTopicPartition, 400_000)
	wantRefused(t, n, &kmsg.InitializeShareGroupStateRequest{GroupID: "g", Topics: list(
		kmsg.InitializeShareGroupStateRequestTopic{Partitions: rows},
	)}, "response too large")
}

func TestDownConversionIsBounded(t *testing.T) {
	n := startWithTopic(t, nil)
	for range 30 {
		must(t, n.produce("t", oneRecord(1_000_000)))
	}
	for range 8 { // more than the budget holds; they never read
		conn, err := net.Dial("tcp", n.Addr)
		must(t, err)
		defer conn.Close()
		_, err = conn.Write(encode("idle", fetchRequest(3)))
		must(t, err)
	}
	res := call[*kmsg.FetchResponse](t, n.Addr, fetchRequest(3))
	if size := len(res.Topics[0].Partitions[0].RecordBatches); size < 7<<20 || size > 8<<20 {
		t.Errorf("%d bytes were converted", size)
	}
}

func TestFetchDoesNotWaitAtTheEndOfAnOldSegment(t *testing.T) {
	n := startWithTopic(t, map[string]*string{"segment.bytes": new("1048576")})
	for range 3 {
		must(t, n.produce("t", oneRecord(600_000))) // one for each segment
	}
	req := fetchRequest(11)
	req.MinBytes, req.MaxWaitMillis = 1_000_000, math.MaxInt32
	if res := call[*kmsg.FetchResponse](t, n.Addr, req); len(res.Topics[0].Partitions[0].RecordBatches) < 600_000 {
		t.Errorf("no records: %+v", res)
	}
}

func TestSessionOfUnknownPartitionsIsNotCached(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	for count, cached := range map[int]bool{100: true, 1000: false} {
		req := fetchRequest(11)
		for p := range count {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: int32(p)})
		}
		if id := call[*kmsg.FetchResponse](t, n.Addr, req).SessionID; (id != 0) != cached {
			t.Errorf("%d unknown partitions: session %d", count, id)
		}
	}
}

func TestTransactionPatternIsBounded(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	for _, id := range list("orders", "old-orders") {
		testnode.Until(t, stallTimeout, "a producer id", func() error {
			req := &kmsg.InitProducerIDRequest{TransactionalID: &id, TransactionTimeoutMillis: 1000}
			return kerr.ErrorForCode(call[*kmsg.InitProducerIDResponse](t, n.Addr, req).ErrorCode)
		})
	}
	match := func(pattern string) *kmsg.ListTransactionsResponse {
		req := &kmsg.ListTransactionsRequest{Version: 2, DurationFilterMillis: -1, TransactionalIDPattern: &pattern}
		return call[*kmsg.ListTransactionsResponse](t, n.Addr, req)
	}
	if got := match("ord.*").TransactionStates; len(got) != 1 || got[0].TransactionalID != "orders" {
		t.Errorf("matched %+v", got)
	}
	wantCode(t, match(strings.Repeat("[a-z]{1000}", 2900)).ErrorCode, kerr.InvalidRegularExpression)
	wantCode(t, match(strings.Repeat(`(?i)[B-\x{1e942}]`, 200)).ErrorCode, kerr.InvalidRegularExpression)
}

// userTime returns the CPU time that a process has used outside the kernel, which other load hardly changes.
func userTime(t *testing.T, pid int) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	must(t, err)
	_, rest, _ := strings.Cut(string(stat), ") ")
	ticks, err := strconv.Atoi(strings.Fields(rest)[11])
	must(t, err)
	return time.Duration(ticks) * 10 * time.Millisecond
}

// Each request takes about a tenth of a second in linear time, and ten seconds or more in quadratic time.
func TestWorkIsLinearInTheRequest(t *testing.T) {
	n := startTarget(t, testnode.Options{})
	var (
		deletion  = &kmsg.DeleteTopicsRequest{Version: 5}
		metadata  = &kmsg.MetadataRequest{Version: 1}
		commit    = &kmsg.OffsetCommitRequest{Version: 8, Group: "g"}
		txnCommit = &kmsg.TxnOffsetCommitRequest{Group: "g"}
		forget    = &kmsg.OffsetDeleteRequest{Group: "g"}
		brokers   = &kmsg.AlterConfigsRequest{}
		fetch     = fetchRequest(11)
		keys      []kmsg.IncrementalAlterConfigsRequestResourceConfig
	)
	for i := range int32(80_000) {
		name := fmt.Sprintf("name-%06d", i)
		deletion.TopicNames = append(deletion.TopicNames, name)
		metadata.Topics = append(metadata.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		commit.Topics = append(commit.Topics,
			kmsg.OffsetCommitRequestTopic{Topic: name, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)})
		txnCommit.Topics = append(txnCommit.Topics,
			kmsg.TxnOffsetCommitRequestTopic{Topic: name, Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)})
		forget.Topics = append(forget.Topics,
			kmsg.OffsetDeleteRequestTopic{Topic: name, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)})
		brokers.Resources = append(brokers.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker})
		fetch.Topics[0].Partitions = append(fetch.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: i})
		fetch.ForgottenTopics = append(fetch.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: "t", Partitions: list(i)})
		keys = append(keys, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &name})
	}
	alter := func(kind kmsg.ConfigResourceType) kmsg.Request {
		return &kmsg.IncrementalAlterConfigsRequest{Resources: list(
			kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: "1", Configs: keys},
		)}
	}
	for _, req := range []kmsg.Request{
		deletion, metadata, commit, txnCommit, forget, brokers, fetch,
		alter(kmsg.ConfigResourceTypeTopic), alter(kmsg.ConfigResourceTypeBrokerLogger),
	} {
		before := userTime(t, n.PID())
		call[kmsg.Response](t, n.Addr, req)
		if used := userTime(t, n.PID()) - before; used > 3*time.Second {
			t.Fatalf("%s took %v of CPU time", wire.Name(req.Key()), used)
		}
	}
}
