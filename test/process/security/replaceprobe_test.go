package security

import (
	"context"
	"crypto/tls"
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/testnode"
)

const probeBytes = 4000

// scramLogin is a password or a delegation token.
type scramLogin struct {
	user       string
	password   string
	tokenOwner string
	useSHA256  bool
}

func passwordLogin(user string) scramLogin {
	return scramLogin{user: user, password: testnode.Password(user)}
}

func (l scramLogin) sha256() scramLogin {
	l.useSHA256 = true
	return l
}

func (l scramLogin) option() kgo.Opt {
	auth := scram.Auth{User: l.user, Pass: l.password, IsToken: l.tokenOwner != ""}
	if l.useSHA256 {
		return kgo.SASL(auth.AsSha256Mechanism())
	}
	return kgo.SASL(auth.AsSha512Mechanism())
}

// probeOutcome is one of the constants, or the text of an unexpected error.
type probeOutcome string

const (
	granted   probeOutcome = "granted"
	throttled probeOutcome = "throttled"
	denied    probeOutcome = "denied"
	refused   probeOutcome = "login refused"
)

// access is what a login can do at one broker. The active controller decides on create.
type access struct {
	write        probeOutcome
	read         probeOutcome
	create       probeOutcome
	describeACLs probeOutcome
}

var (
	nothingGranted = access{write: denied, read: denied, create: denied, describeACLs: denied}
	loginRefused   = access{describeACLs: refused}
)

func (r *replacement) clientOptions(l scramLogin, nodes ...*testnode.Node) []kgo.Opt {
	var seeds []string
	for _, n := range nodes {
		seeds = append(seeds, n.Addr)
	}
	return []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.DialTLSConfig(&tls.Config{RootCAs: r.Secured.CA.Pool()}), l.option(),
		kgo.DisableClientMetrics(), kgo.RequestTimeoutOverhead(testnode.Patience),
	}
}

// connect returns a client for requests to one broker, which name topics instead of their ids.
func (r *replacement) connect(t *testing.T, n *testnode.Node, l scramLogin) *kgo.Client {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 12)
	versions.SetMaxKeyVersion(kmsg.Fetch.Int16(), 12)
	client, err := kgo.NewClient(append(r.clientOptions(l, n), kgo.MaxVersions(versions))...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func (r *replacement) allLogins() []scramLogin { return slices.Collect(maps.Keys(r.expected)) }

// checkAccess probes every broker with each login once, after the brokers have applied the metadata log.
func (r *replacement) checkAccess(t *testing.T, logins ...scramLogin) {
	t.Helper()
	r.awaitMetadata(t)
	var probes sync.WaitGroup
	for _, n := range r.Nodes {
		for _, l := range logins {
			client := r.connect(t, n, l)
			probes.Go(func() {
				defer client.Close()
				if got, want := probeAccess(t.Context(), client.SeedBrokers()[0], n.ID-1), r.expected[l]; got != want {
					t.Errorf("node %d (%s), %+v:\n got %+v\nwant %+v", n.ID, n.System(), l, got, want)
				}
			})
		}
	}
	probes.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// awaitMetadata creates a marker ACL and waits until every broker has it, and with it all earlier changes.
// It takes two markers, because Apache Kafka applies the parts of one batch of changes in a fixed order.
func (r *replacement) awaitMetadata(t *testing.T) {
	t.Helper()
	for range 2 {
		name := time.Now().Format("marker-150405.000000")
		r.createACLs(t, r.Node(1), topicRule("marker", kmsg.ACLOperationRead, name))
		for _, n := range r.Nodes {
			testnode.Until(t, replaceTimeout, "the marker ACL reaches every broker", func() error {
				req := describeTopicACLs(name)
				res, err := req.RequestWith(t.Context(), r.adminClient.Broker(int(n.ID)))
				if err == nil && len(res.Resources) == 0 {
					return errors.New("it is missing")
				}
				return err
			})
		}
	}
}

func describeTopicACLs(name string) *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{
		ResourceType:        kmsg.ACLResourceTypeTopic,
		ResourceName:        &name,
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Operation:           kmsg.ACLOperationAny,
		PermissionType:      kmsg.ACLPermissionTypeAny,
	}
}

func probeAccess(ctx context.Context, broker *kgo.Broker, partition int32) (a access) {
	a.describeACLs = probeRequest(ctx, broker, describeTopicACLs(probeTopic), func(res *kmsg.DescribeACLsResponse) int16 {
		return res.ErrorCode
	})
	if a.describeACLs == refused {
		return a
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.ValidateOnly = true
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new-topic", NumPartitions: 1, ReplicationFactor: 1}}
	a.create = probeRequest(ctx, broker, create, func(res *kmsg.CreateTopicsResponse) int16 { return res.Topics[0].ErrorCode })

	produce := kmsg.NewPtrProduceRequest()
	produce.Acks = -1
	produce.Topics = []kmsg.ProduceRequestTopic{
		{Topic: probeTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: probeBatch()}}},
	}
	a.write = probeRequest(ctx, broker, produce, func(res *kmsg.ProduceResponse) int16 { return res.Topics[0].Partitions[0].ErrorCode })

	// franz-go fetches on another connection, which the throttled produce does not hold up.
	fetch, first := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	first.Partition, first.PartitionMaxBytes = partition, probeBytes
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: probeTopic, Partitions: []kmsg.FetchRequestTopicPartition{first}}}
	readCode := func(res *kmsg.FetchResponse) int16 {
		if len(res.Topics) == 0 {
			return res.ErrorCode
		}
		return res.Topics[0].Partitions[0].ErrorCode
	}
	// Weir delivers a batch that exceeds the quota, and throttles what follows.
	if a.read = probeRequest(ctx, broker, fetch, readCode); a.read == granted {
		a.read = probeRequest(ctx, broker, fetch, readCode)
	}
	return a
}

func probeRequest[R kmsg.ThrottleResponse](ctx context.Context, broker *kgo.Broker, req kmsg.Request, code func(R) int16) probeOutcome {
	res, err := broker.Request(ctx, req)
	if err == nil {
		err = kerr.ErrorForCode(code(res.(R)))
	}
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return refused
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return denied
	case err != nil:
		return probeOutcome(err.Error())
	}
	if millis, _ := res.(R).Throttle(); millis > 0 {
		return throttled
	}
	return granted
}

func probeBatch() []byte {
	record := kmsg.Record{Value: make([]byte, probeBytes)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: record.AppendTo(nil),
	}
	const lengthEnd, crcEnd = 12, 21
	raw := batch.AppendTo(nil)
	batch.Length = int32(len(raw) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(raw[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}
