package apply

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/manifest"
	"weir/test/harness/testnode"
)

// These names mean something else to YAML.
var (
	topicNames = []string{"no", "007", "1e3", "null", "true", "-", ".inf", "2026-01-31", "0x1F", "1_000", "a.b", "a.c"}
	otherNames = []string{"no", "007", "*", "<<", "CN=a, O=b", "zoë", " x: #y", `"q'`, "${V}", "kind", "a:"}
)

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func TestRoundTrip(t *testing.T) { testRoundTrip(t, testnode.Ours) }

func TestRoundTripOnKafka(t *testing.T) {
	testnode.NeedsInterop(t)
	testRoundTrip(t, testnode.Apache)
}

func testRoundTrip(t *testing.T, system testnode.System) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("WEIR_SEED"), "1"), 10, 64)
	must(t, err)
	t.Logf("WEIR_SEED=%d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	source := startCluster(t, system, "SCRAM-SHA-256", "SCRAM-SHA-512")
	source.drawTopics(t, r)
	source.drawACLs(t, r)
	source.drawQuotas(t, r)
	source.drawUsers(t, r)
	if system == testnode.Ours {
		source.run(t, "", 0, "", "topic", "protect", "no", "--prefix", "a.")
		source.run(t, "", 0, "", "topic", "unprotect", "a.c", "--yes")
	}
	source.apply(t, "topics: {last: {}}", 0, "Made") // the broker now knows all earlier changes
	text := source.run(t, "", 0, "", "export")
	source.apply(t, source.run(t, "", 0, "", "export", "-o", "json"), 0, matches, "--prune-acls")

	target := startCluster(t, system, "SCRAM-SHA-256", "SCRAM-SHA-512")
	target.apply(t, text, 0, "Made", "--yes")
	if diff := gocmp.Diff(text, target.run(t, "", 0, "", "export")); diff != "" {
		t.Errorf("the exports differ:\n%s", diff)
	}
	target.apply(t, text, 0, matches, "--prune-acls")
	if diff := gocmp.Diff(source.listFacts(t), target.listFacts(t)); diff != "" {
		t.Errorf("the clusters differ:\n%s", diff)
	}
}

// listFacts reads a cluster with another client, to find what both exports lack.
func (c cluster) listFacts(t *testing.T) (facts []string) {
	add := func(words ...any) { facts = append(facts, fmt.Sprintln(words...)) }
	admin := c.Admin(t)
	topics, err := admin.ListTopics(t.Context())
	must(t, err)
	configs, err := admin.DescribeTopicConfigs(t.Context(), topicNames...)
	must(t, err)
	for _, topic := range configs {
		for _, setting := range topic.Configs {
			add(topic.Name, len(topics[topic.Name].Partitions), setting.Key, setting.MaybeValue(), setting.Source)
		}
	}
	filter := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	acls, err := filter.RequestWith(t.Context(), c.Client(t))
	must(t, err)
	for _, resource := range acls.Resources {
		for _, entry := range resource.ACLs {
			add(resource.ResourceType, resource.ResourceName, resource.ResourcePatternType, entry)
		}
	}
	for _, kind := range []string{"user", "client-id", "ip"} {
		all := []kadm.DescribeClientQuotaComponent{{Type: kind, MatchType: kmsg.QuotasMatchTypeAny}}
		quotas, err := admin.DescribeClientQuotas(t.Context(), false, all)
		must(t, err)
		for _, q := range quotas {
			for _, part := range q.Entity {
				for _, limit := range q.Values {
					add(part, len(q.Entity), limit)
				}
			}
		}
	}
	users, err := admin.DescribeUserSCRAMs(t.Context())
	must(t, err)
	for name, user := range users {
		for _, credential := range user.CredInfos {
			add(name, credential)
		}
	}
	slices.Sort(facts)
	return facts
}

func (c cluster) drawTopics(t *testing.T, r *rand.Rand) {
	admin := c.Admin(t)
	for _, name := range topicNames {
		configs := map[string]*string{}
		for _, setting := range [][]string{
			{"retention.ms", "-1", "604800000", "90000", "9223372036854775807", strconv.Itoa(r.Int())},
			{"retention.bytes", "1000000", "1073741824", "007"},
			{"cleanup.policy", "compact", "compact, delete", ""},
			{"min.cleanable.dirty.ratio", "1", "0.50", "1e-5"},
			{"unclean.leader.election.enable", "TRUE", "false"},
			{"compression.type", "zstd", "producer"},
		} {
			if r.IntN(3) > 0 {
				configs[setting[0]] = new(pick(r, setting[1:]...))
			}
		}
		_, err := admin.CreateTopic(t.Context(), 1+r.Int32N(3), 1, configs, name)
		must(t, err)
	}
}

func (c cluster) drawACLs(t *testing.T, r *rand.Rand) {
	req := kmsg.NewPtrCreateACLsRequest()
	for range 60 {
		entry := kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceTypeTopic + kmsg.ACLResourceType(r.IntN(6)),
			ResourceName: pick(r, otherNames...), Principal: "User:" + pick(r, otherNames...),
			ResourcePatternType: pick(r, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed),
			PermissionType:      pick(r, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny),
			Host:                pick(r, "*", "192.0.2.1", "0:0:0:0:0:0:0:1"),
		}
		if entry.ResourceType == kmsg.ACLResourceTypeCluster {
			entry.ResourceName = "kafka-cluster"
		}
		for _, offset := range r.Perm(14)[:1+r.IntN(3)] {
			entry.Operation = kmsg.ACLOperationAll + kmsg.ACLOperation(offset)
			req.Creations = append(req.Creations, entry)
		}
	}
	resp, err := req.RequestWith(t.Context(), c.Client(t))
	must(t, err)
	for _, result := range resp.Results {
		must(t, kerr.ErrorForCode(result.ErrorCode))
	}
}

func (c cluster) drawQuotas(t *testing.T, r *rand.Rand) {
	admin := c.Admin(t)
	set := func(key string, limit float64, entity ...kadm.ClientQuotaEntityComponent) {
		entry := kadm.AlterClientQuotaEntry{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: limit}}}
		results, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{entry})
		must(t, err)
		must(t, results[0].Err)
	}
	draw := func(kind string, names ...string) kadm.ClientQuotaEntityComponent {
		return kadm.ClientQuotaEntityComponent{Type: kind, Name: pick(r, nil, new(pick(r, names...)))}
	}
	for range 4 {
		user, id := draw("user", otherNames...), draw("client-id", otherNames...)
		set("producer_byte_rate", pick(r, 1<<20, 1e9, 1234567.0), user)
		set("request_percentage", 1000+r.Float64(), pick(r, user, id))
		set("consumer_byte_rate", float64(1+r.Int32()), user, id)
		set("connection_creation_rate", float64(1000+r.IntN(1000)), draw("ip", "192.0.2.1"))
	}
}

func (c cluster) drawUsers(t *testing.T, r *rand.Rand) {
	admin := c.Admin(t)
	for _, name := range otherNames {
		name = strings.ReplaceAll(name, "ë", "e") // Apache Kafka's SCRAM takes only ASCII names
		user := kadm.UpsertSCRAM{User: name, Iterations: pick[int32](r, 4096, 4100), Password: secret + name}
		t.Setenv(manifest.User{Name: name}.DefaultVariable(), user.Password)
		for range 2 {
			user.Mechanism = pick(r, kadm.ScramSha256, kadm.ScramSha512)
			results, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{user})
			must(t, err)
			must(t, results.Error())
		}
	}
}
