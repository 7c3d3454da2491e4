package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/policy"
)

// resolvingRules accepts any value, and resolves settings as a node does.
type resolvingRules struct {
	rules
	static *config.Static
}

func (resolvingRules) Validate(image.Resource, map[string]string) error { return nil }

func (r resolvingRules) Resolve(cluster, broker map[string]string) policy.Defaults {
	return config.NewEffective(r.static, cluster, broker)
}

type policyEnv struct{ *mirrorEnv }

func newPolicyEnv(t *testing.T) policyEnv {
	const file = "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER"
	static, _, err := config.Load("test", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := policyEnv{newMirrorEnv(t)}
	e.core.o.Config = resolvingRules{static: static}
	for id := range int32(3) {
		e.join(id+2, true)
	}
	return e
}

// send takes resources such as "TOPIC key=value removed.key", separated by semicolons. "@" is the cluster, and "@2" a
// broker. It returns the result of the last.
func (e policyEnv) send(resources string) (int16, *string) {
	var req kmsg.IncrementalAlterConfigsRequest
	for text := range strings.SplitSeq(resources, ";") {
		words := strings.Fields(text)
		name, isBroker := strings.CutPrefix(words[0], "@")
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
		if isBroker {
			r.ResourceType = kmsg.ConfigResourceTypeBroker
		}
		for _, word := range words[1:] {
			key, value, isSet := strings.Cut(word, "=")
			edit := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value}
			if !isSet {
				edit.Op = kmsg.IncrementalAlterConfigOpDelete
			}
			r.Configs = append(r.Configs, edit)
		}
		req.Resources = append(req.Resources, r)
	}
	result := e.core.IncrementalAlterConfigs(e.step(), &req)
	e.commit(result)
	row := result.Response.(*kmsg.IncrementalAlterConfigsResponse).Resources[len(req.Resources)-1]
	return row.ErrorCode, row.ErrorMessage
}

// expect wants POLICY_VIOLATION with a text, or success if the text is empty.
func (e policyEnv) expect(code int16, message *string, refusal string) {
	e.t.Helper()
	if refusal == "" {
		e.check(code, message, nil, "")
	} else {
		e.check(code, message, kerr.PolicyViolation, refusal)
	}
}

func (e policyEnv) change(resources, refusal string) {
	e.t.Helper()
	code, message := e.send(resources)
	e.expect(code, message, refusal)
}

func TestProtectedSettings(t *testing.T) {
	const compacted, tiered = "own cleanup.policy=compact", "own remote.storage.enable=true"
	for _, x := range []struct{ before, change, refusal string }{
		{"own", "own retention.ms=1", "retention.ms"},
		{"own", "own retention.bytes=1", "retention.bytes"},
		{"own", "own cleanup.policy=delete,compact", "cleanup.policy"},
		{"own retention.ms=-1", "own retention.ms", "weir topic unprotect own"},
		{compacted, "own cleanup.policy", "cleanup.policy"},
		{compacted, "own delete.retention.ms=1", "delete.retention.ms"},
		{compacted, "own max.compaction.lag.ms=1", "max.compaction.lag.ms"},
		{compacted + " min.compaction.lag.ms=5", "own min.compaction.lag.ms=4", "min.compaction.lag.ms"},
		{tiered, "own remote.storage.enable=false remote.log.delete.on.disable=true", "remote.storage.enable"},
		{"own", "@ log.retention.ms=1", "retention.ms"},
		{"own", "@ log.cleanup.policy=compact", "cleanup.policy"},
		{"own", "@2 log.retention.bytes=1", "retention.bytes"},
		{"@ log.retention.ms=-1", "@ log.retention.ms", "retention.ms"},
		{"own retention.ms=5; @2 log.retention.ms=1", "own retention.ms", "retention.ms"},
		{"own retention.ms=5", "own retention.ms; @ log.retention.ms=1", "retention.ms"},
		{"own retention.ms=5", "@ log.retention.ms=1; own retention.ms", "retention.ms"},

		{"own", "own retention.ms=604800000 cleanup.policy=delete", ""},
		{"own", "own retention.ms=-1 segment.ms=1000 delete.retention.ms=1", ""},
		{"own retention.ms=5", "own retention.ms", ""},
		{"own retention.ms=5", "@ log.retention.ms=1", ""},
		{compacted, "own retention.ms=1", ""},
		{compacted, "own cleanup.policy=delete retention.ms=-1", ""},
		{tiered, "own local.retention.ms=1", ""},
		{"own", "@ log.retention.ms=-1", ""},
	} {
		t.Run(x.before+" then "+x.change, func(t *testing.T) {
			e := newPolicyEnv(t)
			e.change(x.before, "")
			e.change("@ weir.protection.topic.own=true", "")
			e.change(x.change, x.refusal)
			e.change(x.change, x.refusal) // a refused change was not stored
			e.change("@ weir.protection.topic.own", "")
			e.change(x.change, "")
		})
	}
}

func TestProtectedPrefix(t *testing.T) {
	e := newPolicyEnv(t)
	e.change("@ weir.protection.prefix.ow=true weir.protection.prefix._=true", "")
	e.change("@ weir.protection.topic.own-b-repartition=true", "")
	for id, refusal := range map[uuid.UUID]string{e.own: `the prefix "ow"`, e.m: ""} {
		req := kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}
		row := e.core.DeleteTopics(e.step(), &req).Response.(*kmsg.DeleteTopicsResponse).Topics[0]
		e.expect(row.ErrorCode, row.ErrorMessage, refusal)
	}
	for topic, want := range map[string]bool{
		"o": true, "ow": false, "own-a-changelog": false, "own-a-repartition": true, "own-b-repartition": false,
		"own-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic": true, "__share_group_state": true,
	} {
		if policy.MayTrim(e.img, topic) != want {
			t.Errorf("MayTrim(%s) is not %t", topic, want)
		}
	}
	reversal := mirror.Topic{
		ID: e.own, Link: "east", State: mirror.Truncating, Counter: 1, Starts: make([]mirror.Cut, 2),
	}
	e.alter("", kerr.PolicyViolation, "unprotect", reversal.Edits()...)
	e.change("@ weir.protection.prefix.ow", "")
	e.must(reversal.Edits()...)
}

func TestProtectionsAreBoundedAndInSnapshots(t *testing.T) {
	e := newPolicyEnv(t)
	var all strings.Builder
	for i := range policy.MaxProtections {
		fmt.Fprintf(&all, " weir.protection.topic.t%d=true", i)
	}
	e.change("@"+all.String(), "")
	e.change("@ weir.protection.topic.t0=true", "")
	e.change("@ weir.protection.topic.own=true", "protect prefixes")
	d := image.NewDelta(image.New())
	replay(d, nil, slices.Collect(e.img.Records))
	if got := d.Image().Protections().Len(); got != policy.MaxProtections {
		t.Errorf("a snapshot has %d protections", got)
	}
}

func TestInvalidProtectionsAndRules(t *testing.T) {
	e := newPolicyEnv(t)
	for change, want := range map[string]*kerr.Error{
		"@ weir.protection.topic.a=false":                                 kerr.InvalidConfig,
		"@ weir.protection.prefix.=true":                                  kerr.InvalidConfig,
		"@ weir.protection.topic.a*=true":                                 kerr.InvalidConfig,
		"@ weir.protection.floor.a=delete":                                kerr.InvalidConfig,
		"@ weir.protection.exempt.own=true":                               kerr.InvalidRequest,
		"@2 weir.protection.topic.a=true":                                 kerr.InvalidRequest,
		"@ weir.protection.topic.a log.retention.ms=1":                    kerr.InvalidRequest,
		"@ weir.topic.rule.name.pattern=(":                                kerr.InvalidConfig,
		"@ weir.topic.rule.min.replica=2":                                 kerr.InvalidConfig,
		"@2 weir.topic.rule.min.replicas=2":                               kerr.InvalidConfig,
		"@ weir.topic.rule.min.replicas=3 weir.topic.rule.max.replicas=2": kerr.InvalidConfig,
	} {
		if code, _ := e.send(change); code != want.Code {
			t.Errorf("%s: got %v", change, kerr.ErrorForCode(code))
		}
	}
}

const testRules = `@ weir.topic.rule.name.pattern=a|a-.+ min.insync.replicas=2
	weir.topic.rule.min.partitions=4 weir.topic.rule.max.partitions=6
	weir.topic.rule.min.replicas=2 weir.topic.rule.max.replicas=3
	weir.topic.rule.min.insync.replicas=2 weir.topic.rule.max.insync.replicas=2
	weir.topic.rule.min.retention.ms=100 weir.topic.rule.max.retention.ms=604800000
	weir.topic.rule.min.retention.bytes=1000`

func TestRulesForNewTopics(t *testing.T) {
	e := newPolicyEnv(t)
	e.change(testRules, "")
	for _, x := range []struct {
		name             string
		partitions       int32
		replicas         int16
		setting, refusal string
	}{
		{"a-b", 4, 2, "", ""},
		{"a", 6, 3, "retention.ms=100", ""},
		{"a", 4, 2, "cleanup.policy=compact", ""},
		{"a-b-repartition", 4, 2, "retention.ms=-1", ""},
		{"__consumer_offsets", 50, 1, "", ""},
		{"_schemas", 1, 1, "", ""},
		{"a", 1, 2, "cleanup.policy=compact", ""},
		{"a", 7, 2, "cleanup.policy=compact", "max.partitions=6"},
		{"a", 1, 2, "cleanup.policy=compact,delete", "min.partitions=4"},
		{"a", 4, 2, "retention.bytes=1000", ""},
		{"a", 4, 2, "retention.bytes=1", "min.retention.bytes=1000"},
		{"ab", 4, 2, "", "name.pattern"},
		{"a", -1, 2, "", "min.partitions=4"},
		{"a", 7, 2, "", "max.partitions=6"},
		{"a", 4, -1, "", "min.replicas=2"},
		{"a", 4, 4, "", "max.replicas=3"},
		{"a", 4, 2, "min.insync.replicas=1", "min.insync.replicas=2"},
		{"a", 4, 2, "min.insync.replicas=3", "max.insync.replicas=2"},
		{"a", 4, 2, "retention.ms=99", "min.retention.ms=100"},
		{"a", 4, 2, "retention.ms=-1", "unlimited retention"},
		{"a", 4, 2, "cleanup.policy=", "unlimited retention"},
	} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: x.name, NumPartitions: x.partitions}
		topic.ReplicationFactor = x.replicas
		if key, value, ok := strings.Cut(x.setting, "="); ok {
			topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: key, Value: &value}}
		}
		for _, dry := range []bool{false, true} {
			req := kmsg.CreateTopicsRequest{ValidateOnly: dry, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
			r := e.core.CreateTopics(e.step(), &req)
			row := r.Response.(*kmsg.CreateTopicsResponse).Topics[0]
			e.expect(row.ErrorCode, row.ErrorMessage, x.refusal)
			if (len(r.Records) == 0) != (dry || x.refusal != "") {
				t.Errorf("%+v, validate_only=%t: %d records", x, dry, len(r.Records))
			}
		}
	}
}

func TestTopicOutsideTheRulesMayNotMoveFurtherAway(t *testing.T) {
	e := newPolicyEnv(t)
	e.change("own retention.ms=10", "")
	e.change(testRules, "")
	e.change("own retention.ms=10 segment.ms=5", "")
	e.change("own retention.ms=20", "")
	e.change("own retention.ms=19", "min.retention.ms")
	e.change("own retention.ms=-1", "max.retention.ms")
	for count, refusal := range map[int32]string{3: "", 6: "", 7: "max.partitions"} {
		req := kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "own", Count: count}}}
		row := e.core.CreatePartitions(e.step(), &req).Response.(*kmsg.CreatePartitionsResponse).Topics[0]
		e.expect(row.ErrorCode, row.ErrorMessage, refusal)
	}
	for count, refusal := range map[int]string{1: "", 3: "", 4: "max.replicas"} {
		moves := []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{4, 3, 2, 1}[:count]}}
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "own", Partitions: moves}}
		res := e.core.AlterPartitionReassignments(e.step(), req).Response.(*kmsg.AlterPartitionAssignmentsResponse)
		row := res.Topics[0].Partitions[0]
		e.expect(row.ErrorCode, row.ErrorMessage, refusal)
	}
}

func TestFirstRuleAppliesWithinItsRequest(t *testing.T) {
	newPolicyEnv(t).change(testRules+"; own retention.ms=10", "min.retention.ms")
}

func TestUnusedPolicyCostsNothingPerResource(t *testing.T) {
	e := newPolicyEnv(t)
	s := e.step()
	res := image.Resource{Type: image.ResourceTopic, Name: "own"}
	changes := []records.Versioned{image.ConfigRecord(res, "retention.ms", new("1"))}
	p := e.core.newConfigPolicy(s.Image, []image.Resource{res})
	if err := p.accept(s, res, changes); err != nil {
		t.Fatal(err)
	}
	if p.accepted != s.Image {
		t.Error("an image was built")
	}
}

func TestLinksAreExemptFromPolicy(t *testing.T) {
	e := newPolicyEnv(t)
	e.change(testRules, "")
	e.change("@ weir.protection.prefix.m=true", "")
	e.create("m2", mirror.CreateValue("east", uuid.UUID{8}), nil)
	e.change("m2 retention.ms=-1", "")
	e.change("m2 retention.ms=1", "")
	e.must(mirror.Grow(e.m, 7))
	e.change("m2 min.insync.replicas=1", "min.insync.replicas=2") // no link copies it
}

func TestCompactionIsNoWayAroundTheLeastPartitions(t *testing.T) {
	e := newPolicyEnv(t)
	e.change(testRules, "")
	e.change("own cleanup.policy=compact", "")
	e.change("own segment.ms=5", "")
	e.change("own cleanup.policy=delete", "min.partitions")
}

func TestFloorOfAnEarlierReleaseOutlastsItsProtection(t *testing.T) {
	e := formerEnv{newPolicyEnv(t)}
	e.restart(2, "")
	e.change("@ weir.protection.prefix.o=true weir.protection.topic.own=true", "")
	e.apply("@ " + policy.FloorKey(e.own) + "=delete;-1;-1;1;0;1 weir.protection.defaults.2=delete;5;5;1;0;1")
	e.change("@ weir.protection.topic.own", "")
	e.change("own retention.ms=999999999999", "retention.ms")
	e.change("own segment.ms=5", "")
	if got := e.describe("own"); got != "retention.ms=-1" {
		t.Errorf("under the protection: got %q", got)
	}

	e.change("@ weir.protection.exempt.own="+e.own.String(), "")
	if got := e.describe("own"); got != "retention.ms=-1 | weir topic set own retention.ms=-1 --yes" {
		t.Errorf("after the protection: got %q", got)
	}
	e.apply("own retention.ms=5")
	e.change("@ weir.protection.prefix.o=true", "") // which ends the exemption
	e.change("own retention.ms=4", "retention.ms")
	e.change("@ weir.protection.exempt.own="+e.own.String(), "")
	e.change("@ weir.protection.prefix.o", "")
	if left := e.img.Protections().Len(); left != 0 {
		t.Errorf("%d configs outlive the protection", left)
	}
}
