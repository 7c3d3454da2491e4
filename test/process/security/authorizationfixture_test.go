package security

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/test/harness/testnode"
)

// fixture is a running cluster with the users, ACLs, topics, groups, transactions and token that the requests refer to.
type fixture struct {
	t       *testing.T
	users   []user
	byGroup bool
	nodes   map[string]*testnode.Node // by listener
	clients map[[2]string]*tableClient
	ids     map[string][16]byte
	topics  map[[16]byte]string
	values  map[string]string
}

const fetchPartition = `{"CurrentLeaderEpoch":-1,"LastFetchedEpoch":-1,"HighWatermark":9223372036854775807,"PartitionMaxBytes":100}`

var tableListeners = []string{"broker", "controller"}

// startFixture starts the members: the first is the broker, and the last the controller.
func startFixture(t *testing.T, kind tableKind, members ...testnode.Member) *fixture {
	t.Helper()
	users := kind.users
	security := &testnode.Security{Protocol: "SASL_PLAINTEXT"}
	for _, u := range users {
		if u.name != testnode.AdminUser {
			security.Users = append(security.Users, u.name)
		}
	}
	cluster := testnode.NewCluster(t, testnode.ClusterOptions{Members: members, Security: security, Props: map[string]string{
		"allow.everyone.if.no.acl.found":                   strconv.FormatBool(kind.open),
		"delegation.token.secret.key":                      "table-secret",
		"offsets.topic.num.partitions":                     "1",
		"transaction.state.log.num.partitions":             "1",
		"group.consumer.session.timeout.ms":                "900000",
		"group.consumer.max.session.timeout.ms":            "900000",
		"group.share.session.timeout.ms":                   "900000",
		"group.share.max.session.timeout.ms":               "900000",
		"group.streams.session.timeout.ms":                 "900000",
		"group.streams.max.session.timeout.ms":             "900000",
		"group.streams.initial.rebalance.delay.ms":         "0",
		"group.share.assignment.interval.ms":               "0",
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
		"share.coordinator.state.topic.num.partitions":     "1",
		"log.retention.ms":                                 "-1",
	}})
	if kind.byGroup {
		for _, n := range cluster.Nodes {
			acceptTokens(t, n, "broker", "controller")
		}
	}
	cluster.Start(t)
	cluster.Nodes[0].UseKafkasMinimum(t)
	f := &fixture{
		t: t, users: users, byGroup: kind.byGroup,
		clients: map[[2]string]*tableClient{}, topics: map[[16]byte]string{},
		nodes: map[string]*testnode.Node{"broker": cluster.Nodes[0], "controller": cluster.Nodes[len(members)-1]},
		ids:   map[string][16]byte{"__cluster_metadata": {15: 1}},
		values: map[string]string{
			"batch":           encodeBatch(-1, -1, false),
			"idempotentBatch": encodeBatch(888888, 0, false),
			"fetchPartition":  fetchPartition,
			"streamsMember":   `"MemberID":"m","ProcessID":"p","RebalanceTimeoutMillis":30000,"ActiveTasks":[],"StandbyTasks":[],"WarmupTasks":[]`,
		},
	}
	for _, u := range append([]user{{name: testnode.NodeUser}}, users...) {
		for listener, addr := range map[string]string{"broker": f.nodes["broker"].Addr, "controller": f.nodes["controller"].Controller} {
			c := &tableClient{addr: addr, user: u.name}
			if kind.byGroup {
				c.token = unsignedToken(u.name, "staff", groupOf(u.name))
			}
			f.clients[[2]string{listener, u.name}] = c
			t.Cleanup(c.close)
		}
	}
	f.createACLs()
	f.createData()
	f.createShareAndStreamsGroups()
	return f
}

func encodeBatch(producer int64, epoch int16, transactional bool) string {
	o := batch.NewOptions()
	if producer >= 0 {
		o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = producer, epoch, 0, transactional
	}
	b := batch.NewBuilder(o)
	b.Append(1000, []byte("key"), []byte("value"), nil)
	return quoteBytes(b.Build())
}

func quoteBytes(b []byte) string { return strconv.Quote(base64.StdEncoding.EncodeToString(b)) }

// superUser returns a client of its own, which no row of the table uses.
func (f *fixture) superUser(listener string) *tableClient {
	return f.clients[[2]string{listener, testnode.NodeUser}]
}

// prepare repeats a request as a super user until it succeeds.
func (f *fixture) prepare(key kmsg.Key, version int16, body string) (res kmsg.Response) {
	f.t.Helper()
	req, err := f.build(key, version, body, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	testnode.Until(f.t, tableTimeout, key.Name(), func() (err error) {
		if res, err = f.superUser("broker").do(req); err == nil && summarize(res, nil).failed {
			return fmt.Errorf("response: %s", summarize(res, nil).text)
		}
		return err
	})
	return res
}

func (f *fixture) createACLs() {
	req := createACLs(f.t, f.users)
	for i, c := range req.Creations {
		if name := strings.TrimPrefix(c.Principal, "User:"); f.byGroup && name != "*" {
			req.Creations[i].Principal = "Group:" + groupOf(name)
		}
	}
	if res, err := f.superUser("broker").do(req); err != nil || summarize(res, nil).failed {
		f.t.Fatalf("CreateAcls: %+v, %v", res, err)
	}
	for _, listener := range tableListeners {
		testnode.Until(f.t, tableTimeout, "all ACLs", func() error {
			res, err := f.superUser(listener).do(&kmsg.DescribeACLsRequest{
				Version: 3, ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
				Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
			})
			if err != nil {
				return err
			}
			missing := len(req.Creations)
			for _, r := range res.(*kmsg.DescribeACLsResponse).Resources {
				missing -= len(r.ACLs)
			}
			if missing != 0 {
				return fmt.Errorf("%d are missing on the %s", missing, listener)
			}
			return nil
		})
	}
}

func (f *fixture) createData() {
	token := f.prepare(kmsg.CreateDelegationToken, 3, `{"OwnerPrincipalType":"User","OwnerPrincipalName":"token-owner",
		"Renewers":[{"PrincipalType":"User","PrincipalName":"token-renewer"}],"MaxLifetimeMillis":-1}`)
	f.values["hmac"] = quoteBytes(token.(*kmsg.CreateDelegationTokenResponse).HMAC)
	for _, name := range []string{"foo", "bar", "shared"} {
		f.ensureTopic(name)
	}
	f.prepare(kmsg.FindCoordinator, 3, `{"CoordinatorKey":"foo"}`)
	f.prepare(kmsg.FindCoordinator, 3, `{"CoordinatorKey":"foo","CoordinatorType":1}`)
	f.prepare(kmsg.FindCoordinator, 6, `{"CoordinatorKeys":["foo:AAAAAAAAAAAAAAAAAAAAAg:0"],"CoordinatorType":2}`)
	for _, topic := range f.prepare(kmsg.Metadata, 12, `{}`).(*kmsg.MetadataResponse).Topics {
		f.ids[*topic.Topic], f.topics[topic.TopicID] = topic.TopicID, *topic.Topic
	}
	f.prepare(kmsg.Produce, 9, `{"Acks":-1,"Topics":[<foo bar shared: {"Topic":"@","Partitions":[{"Records":$batch}]}>]}`)
	for _, name := range []string{"bar", "foo"} {
		f.prepare(kmsg.OffsetCommit, 8, `{"Group":"`+name+`","Topics":[<foo bar: {"Topic":"@","Partitions":[{"LeaderEpoch":-1}]}>]}`)
		join := f.prepare(kmsg.ConsumerGroupHeartbeat, 1, `{"Group":"foo-on-`+name+`","MemberID":"member",
			"RebalanceTimeoutMillis":30000,"SubscribedTopicNames":["`+name+`"],"Topics":[]}`)
		if !assignsPartitions(join) {
			f.t.Fatalf("the first member of a group got no partitions: %+v", join)
		}
		res := f.prepare(kmsg.InitProducerID, 4, `{"TransactionalID":"`+name+`","TransactionTimeoutMillis":900000}`)
		p := res.(*kmsg.InitProducerIDResponse)
		f.values["producer"] = fmt.Sprintf(`"ProducerID":%d,"ProducerEpoch":%d`, p.ProducerID, p.ProducerEpoch)
		f.values["txnBatch"] = encodeBatch(p.ProducerID, p.ProducerEpoch, true)
	}
	f.prepare(kmsg.AddPartitionsToTxn, 3, `{"TransactionalID":"foo",$producer,"Topics":[<foo bar: {"Topic":"@","Partitions":[0]}>]}`)
	f.prepare(kmsg.AddOffsetsToTxn, 3, `{"TransactionalID":"foo",$producer,"Group":"foo"}`)
	f.prepare(kmsg.Produce, 9,
		`{"TransactionID":"foo","Acks":-1,"Topics":[<foo bar: {"Topic":"@","Partitions":[{"Records":$txnBatch}]}>]}`)
}

func (f *fixture) createShareAndStreamsGroups() {
	f.prepare(kmsg.AlterShareGroupOffsets, 0, `{"GroupID":"foo-offsets","Topics":[<foo bar: {"Topic":"@","Partitions":[{}]}>]}`)
	// This group starts at the latest offsets, so that ShareFetch returns no records.
	f.prepare(kmsg.AlterShareGroupOffsets, 0,
		`{"GroupID":"foo-share-foo","Topics":[{"Topic":"foo","Partitions":[{"StartOffset":2}]},
		{"Topic":"shared","Partitions":[{"StartOffset":1}]}]}`)
	testnode.Until(f.t, tableTimeout, "loaded share partitions", func() error { // Kafka omits those that are loading
		res := f.prepare(kmsg.ShareFetch, 2, `{"GroupID":"foo-share-foo","MemberID":"member","MaxRecords":1,"BatchSize":1,"MaxBytes":100,
			"MaxWaitMillis":100,"Topics":[<foo shared: {"TopicID":#@,"Partitions":[{}]}>]}`)
		if len(res.(*kmsg.ShareFetchResponse).Topics) < 2 {
			return fmt.Errorf("response: %+v", res)
		}
		return nil
	})
	for _, name := range []string{"foo", "bar"} {
		testnode.Until(f.t, tableTimeout, "an assignment in a share group", func() error {
			res := f.prepare(kmsg.ShareGroupHeartbeat, 1, `{"GroupID":"foo-share-`+name+`","MemberID":"member","SubscribedTopicNames":["`+name+`"]}`)
			if a := res.(*kmsg.ShareGroupHeartbeatResponse).Assignment; a == nil || len(a.TopicPartitions) == 0 {
				return fmt.Errorf("response: %+v", res)
			}
			return nil
		})
		f.prepare(kmsg.StreamsGroupHeartbeat, 0, `{"Group":"foo-streams-`+name+`",`+strings.Replace(f.values["streamsMember"], `"m"`, `"member"`, 1)+`,
			"Topology":{"Subtopologies":[{"SubtopologyID":"0","SourceTopics":["`+name+`"]}]}}`)
	}
}

func assignsPartitions(res kmsg.Response) bool {
	a := res.(*kmsg.ConsumerGroupHeartbeatResponse).Assignment
	return a != nil && len(a.Topics) > 0
}

// createTopic asks the controller through the broker, behind any automatic creation that the broker has queued.
func (f *fixture) createTopic(name string, validateOnly bool) (id [16]byte, existed bool) {
	f.t.Helper()
	res, err := f.superUser("broker").do(&kmsg.CreateTopicsRequest{
		Version: 7, TimeoutMillis: 30000, ValidateOnly: validateOnly,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}},
	})
	if err != nil {
		f.t.Fatal(err)
	}
	row := res.(*kmsg.CreateTopicsResponse).Topics[0]
	if row.ErrorCode != 0 && row.ErrorCode != kerr.TopicAlreadyExists.Code {
		f.t.Fatalf("creating %s: %v", name, kerr.ErrorForCode(row.ErrorCode))
	}
	return row.TopicID, row.ErrorCode != 0
}

func (f *fixture) ensureTopic(name string) {
	if id, existed := f.createTopic(name, false); !existed {
		f.ids[name], f.topics[id] = id, name
	}
}

var (
	rowsPattern  = regexp.MustCompile(`<([^:>]+): ([^>]*)>`)
	idPattern    = regexp.MustCompile(`#[\w-]+`)
	valuePattern = regexp.MustCompile(`\$\w+`)
)

// expand replaces the abbreviations that testdata/authorization-requests.txt describes.
func (f *fixture) expand(text string, values map[string]string) string {
	text = rowsPattern.ReplaceAllStringFunc(text, func(match string) string {
		m := rowsPattern.FindStringSubmatch(match)
		rows := strings.Fields(strings.Replace(m[1], "topics", "foo bar foo-missing bar-missing __consumer_offsets", 1))
		for i, name := range rows {
			rows[i] = strings.ReplaceAll(m[2], "@", name)
		}
		return strings.Join(rows, ",")
	})
	text = idPattern.ReplaceAllStringFunc(text, func(match string) string {
		id, exists := f.ids[match[1:]]
		if !exists {
			copy(id[:], match)
		}
		return strings.ReplaceAll(fmt.Sprint(id), " ", ",")
	})
	return valuePattern.ReplaceAllStringFunc(text, func(match string) string {
		for _, known := range []map[string]string{values, f.values} {
			if value, ok := known[match[1:]]; ok {
				return value
			}
		}
		return match
	})
}

func (f *fixture) build(key kmsg.Key, version int16, body string, values map[string]string) (kmsg.Request, error) {
	req := key.Request()
	d := json.NewDecoder(strings.NewReader(f.expand(body, values)))
	d.DisallowUnknownFields()
	if err := d.Decode(req); err != nil {
		return nil, fmt.Errorf("%s %s: %w", key.Name(), body, err)
	}
	req.SetVersion(version)
	return req, nil
}
