package fuzz

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/quorum"
	"weir/test/harness/testnode"
)

// bystanderTopic is never named in a generated request.
const bystanderTopic = "bystander"

// endpoint is one version of an API on one listener.
type endpoint struct {
	key        kmsg.Key
	version    int16
	controller bool
}

func (e endpoint) String() string {
	return fmt.Sprintf("%s v%d (controller listener: %t)", e.key.Name(), e.version, e.controller)
}

func (e endpoint) isQuorum() bool {
	return e.key == kmsg.Fetch && e.controller ||
		slices.Contains(list(kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch, kmsg.DescribeQuorum, kmsg.FetchSnapshot), e.key)
}

type configKey = kmsg.DescribeConfigsResponseResourceConfig

// world is what the generators know about the node. It does not change during a round.
type world struct {
	endpoints    []endpoint
	forwardable  []endpoint
	features     []kmsg.BrokerRegistrationRequestFeature
	configs      map[kmsg.ConfigResourceType][]configKey
	topicIDs     [][16]byte
	dirs         []string
	sinkPort     uint16
	lengths      []int // of long arrays
	maxBulkBytes int
}

func newWorld(t *testing.T, n *target, sinkPort uint16, long bool) *world {
	w := &world{
		configs:      map[kmsg.ConfigResourceType][]configKey{},
		dirs:         append(list(testnode.TempDir(t)), n.LogDirs...),
		sinkPort:     sinkPort,
		lengths:      list(100, 2000, 20_000),
		maxBulkBytes: 2 << 20,
	}
	if long {
		w.lengths = append(slices.Repeat(w.lengths, 4), 120_000, wire.MaxEntries-100, wire.MaxEntries+1)
		w.maxBulkBytes = 24 << 20
	}
	w.discoverAPIs(t, n.Addr, false)
	w.discoverAPIs(t, n.Controller, true)
	w.topicIDs = list(
		n.createTopic(t, "t0", 3, nil),
		n.createTopic(t, "t1", 3, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("500")}),
		n.createTopic(t, "t2", 1, nil),
	)
	for range 30 { // for share groups
		must(t, n.produce("t0", oneRecord(10)))
	}
	described := call[*kmsg.DescribeConfigsResponse](t, n.Addr, &kmsg.DescribeConfigsRequest{
		Version: 4,
		Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t0"},
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
			{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1"},
			{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g"},
			{ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "m"},
		},
	})
	for _, r := range described.Resources {
		w.configs[r.ResourceType] = slices.DeleteFunc(r.Configs, func(key configKey) bool {
			return r.ResourceType == kmsg.ConfigResourceTypeBroker && !isSafeBrokerConfig(key)
		})
	}
	pinned := map[string]*string{} // the fuzzer changes the broker's defaults
	for _, key := range w.configs[kmsg.ConfigResourceTypeTopic] {
		if key.Value != nil {
			pinned[key.Name] = key.Value
		}
	}
	n.createTopic(t, bystanderTopic, 1, pinned)
	return w
}

func (w *world) discoverAPIs(t *testing.T, addr string, controller bool) {
	req := &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "fuzz", ClientSoftwareVersion: "1"}
	res := call[*kmsg.ApiVersionsResponse](t, addr, req)
	for _, api := range res.ApiKeys {
		for version := api.MinVersion; version <= api.MaxVersion; version++ {
			e := endpoint{kmsg.Key(api.ApiKey), version, controller}
			if w.endpoints = append(w.endpoints, e); controller && quorum.Forwardable(e.key) {
				w.forwardable = append(w.forwardable, e)
			}
		}
	}
	w.features = nil
	for _, f := range res.SupportedFeatures {
		w.features = append(w.features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.MinVersion, MaxSupportedVersion: f.MaxVersion,
		})
	}
}

// conversations are sequences in which each request builds on those before it.
var conversations = [][]kmsg.Key{
	{kmsg.JoinGroup, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.OffsetCommit, kmsg.DescribeGroups, kmsg.LeaveGroup},
	{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.JoinGroup},
	{kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn, kmsg.EndTxn},
	{kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.CreateTopics, kmsg.AlterPartitionAssignments, kmsg.AlterPartition,
		kmsg.AssignReplicasToDirs, kmsg.BrokerHeartbeat},
	{kmsg.IncrementalAlterConfigs, kmsg.Produce, kmsg.Produce, kmsg.Produce, kmsg.ListOffsets, kmsg.Fetch, kmsg.Envelope},
	{kmsg.AlterShareGroupOffsets, kmsg.ShareGroupHeartbeat, kmsg.ShareFetch, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.ShareFetch,
		kmsg.ShareFetch, kmsg.DescribeShareGroupOffsets, kmsg.ShareGroupHeartbeat, kmsg.DeleteShareGroupOffsets},
	{kmsg.InitializeShareGroupState, kmsg.WriteShareGroupState, kmsg.WriteShareGroupState, kmsg.ReadShareGroupState, kmsg.ShareFetch},
	{kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupDescribe},
	{kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry, kmsg.PushTelemetry},
}

// planPass returns every version of every API once, in random order, with conversations in between.
func (w *world) planPass(r *rand.Rand) (plan []endpoint) {
	for _, i := range r.Perm(len(w.endpoints)) {
		if plan = append(plan, w.endpoints[i]); r.IntN(7) > 0 {
			continue
		}
		for _, key := range conversations[r.IntN(len(conversations))] {
			versions := slices.DeleteFunc(slices.Clone(w.endpoints), func(e endpoint) bool { return e.key != key })
			plan = append(plan, versions[r.IntN(len(versions))])
		}
	}
	return plan
}

// startSink returns a loopback port that closes every connection: the address of the telemetry collector, and of all brokers
// and voters that the fuzzer invents.
func startSink(t *testing.T) uint16 {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	return uint16(l.Addr().(*net.TCPAddr).Port)
}
