package controller

import (
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/hold"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// formerEnv completes each change of settings as the driver does.
type formerEnv struct{ policyEnv }

// apply takes a resource in the form of policyEnv.send, and returns what the controller logs.
func (e *formerEnv) apply(text string) string {
	words := strings.Fields(text)
	res := image.Resource{Type: image.ResourceTopic, Name: words[0]}
	if name, isBroker := strings.CutPrefix(words[0], "@"); isBroker {
		res = image.Resource{Type: image.ResourceBroker, Name: name}
	}
	var result Result
	for _, word := range words[1:] {
		record := image.ConfigRecord(res, word, nil)
		if key, value, isSet := strings.Cut(word, "="); isSet {
			record = image.ConfigRecord(res, key, &value)
		}
		result.Records = append(result.Records, record)
	}
	ReviewSettings(e.img, &result)
	e.commit(Result{Records: e.core.WithFormerSettings(e.img, result.Records)})
	return strings.Join(slices.Concat(result.Notes, result.Warnings), "\n")
}

// describe returns what a topic follows on broker 2 beyond its own settings, and the command that restores that.
func (e *formerEnv) describe(topic string) string {
	cluster := e.img.Configs(image.ResourceBroker, "")
	defaults := e.core.o.Config.Resolve(cluster, e.img.Configs(image.ResourceBroker, "2"))
	all, reprieve := policy.Inherit(e.img, defaults).ApplyFloors(e.img, topic)
	var words []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if own, isSet := e.img.Configs(image.ResourceTopic, topic)[key]; !isSet || own != all[key] {
			words = append(words, key+"="+all[key])
		}
	}
	if reprieve != nil {
		words = append(words, "|", reprieve.Command(topic))
	}
	return strings.Join(words, " ")
}

func TestRemovedSettingsKeepRecords(t *testing.T) {
	const (
		compact  = "own cleanup.policy=compact; "
		restored = "| weir topic set own cleanup.policy=compact --yes"
		stopped  = "cleanup.policy= " + restored
		endless  = "retention.ms=-1 | weir topic set own retention.ms=-1 --yes"
	)
	for _, x := range []struct{ name, steps, want string }{
		{"age", "own retention.ms=-1; own retention.ms", endless},
		{"size", "@ log.retention.bytes=5; own retention.bytes=9; own retention.bytes",
			"retention.bytes=9 | weir topic set own retention.bytes=9 --yes"},
		{"policy", compact + "own cleanup.policy", stopped},
		{"empty policy", "own cleanup.policy=; own cleanup.policy",
			"cleanup.policy= | weir topic set own cleanup.policy= --yes"},
		{"default that compacts", "@ log.cleanup.policy=compact; own cleanup.policy=delete; own cleanup.policy",
			"cleanup.policy= | weir topic set own cleanup.policy=delete --yes"},
		{"tombstones", compact + "own delete.retention.ms=999999999; own delete.retention.ms",
			"delete.retention.ms=999999999 | weir topic set own delete.retention.ms=999999999 --yes"},
		{"both policies", "own cleanup.policy=delete,compact retention.ms=-1; own cleanup.policy retention.ms",
			"retention.ms=-1 | weir topic set own cleanup.policy=delete,compact retention.ms=-1 --yes"},
		{"a short limit is not restored", compact + "own retention.ms=5; own cleanup.policy retention.ms", stopped},
		{"removed twice", "own retention.ms=-1; own retention.ms; own retention.ms", endless},
		{"after another key", "own retention.ms=-1 segment.ms=5; own segment.ms retention.ms", endless},
		{"after an unchanged limit", "own retention.ms=-1; own retention.bytes=-1 retention.ms", endless},
		{"before another key", "own retention.ms=-1; own retention.ms retention.bytes=-1", endless},
		{"another key is set", "own retention.ms=-1; own retention.ms; own cleanup.policy=delete", endless},
		{"a default is set", "own retention.ms=-1; own retention.ms; @ log.retention.ms=5", endless},

		{"cluster", "@ log.retention.ms=-1; @ log.retention.ms",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"cluster, after a purge", "@ log.retention.ms=-1; own retention.ms=5; own retention.ms; @ log.retention.ms",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"broker", "@2 log.retention.ms=-1; @2 log.retention.ms",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"another broker", "@3 log.retention.ms=-1; @3 log.retention.ms",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"the broker is set again", "@3 log.retention.ms=-1; @3 log.retention.ms; @3 log.retention.ms=5", ""},
		{"the cluster ends a broker's", "@3 log.retention.ms=-1; @3 log.retention.ms; @ log.retention.ms=5", ""},
		{"one broker does not override the cluster", "@ log.retention.ms=-1; @ log.retention.ms; @2 log.retention.ms=5",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"all brokers do", "@ log.retention.ms=-1; @ log.retention.ms; @1 log.retention.ms=5; @2 log.retention.ms=5; " +
			"@3 log.retention.ms=5; @4 log.retention.ms=5", ""},
		{"the topic overrides the cluster", "@ log.retention.ms=-1; @ log.retention.ms; own retention.ms=5", ""},
		{"the cluster is set again", "@ log.retention.ms=-1; @ log.retention.ms; @ log.retention.ms=5", ""},

		{"explicit value", "own retention.ms=-1; own retention.ms; own retention.ms=5", ""},
		{"explicit policy", compact + "own cleanup.policy; own cleanup.policy=delete", ""},
		{"purge", "own retention.ms=5; own retention.ms", ""},
		{"purge after a loss", "own retention.ms=-1; own retention.ms; own retention.ms=5; own retention.ms", ""},
		{"no effect under the policy", compact + "own retention.ms=-1; own retention.ms", ""},

		{"a lower limit replaces the policy", compact + "own cleanup.policy retention.ms=5", stopped},
		{"purge with an explicit policy", compact + "own cleanup.policy=delete retention.ms=5", ""},
		{"purge in two steps", compact + "own cleanup.policy; own retention.ms=5", ""},
		{"after that purge", compact + "own cleanup.policy; own retention.ms=5; own retention.ms", stopped},
		{"a raised limit", compact + "own cleanup.policy retention.ms=999999999999", stopped},
		{"a limit that is raised later", compact + "own cleanup.policy; own retention.ms=999999999999", stopped},
		{"a limit that is repeated", compact + "own retention.ms=5; own cleanup.policy; own retention.ms=5", stopped},
		{"a limit that was there", compact + "own retention.ms=5; own cleanup.policy", stopped},
		{"only that limit acts", compact + "own cleanup.policy; own retention.bytes=5", "retention.ms=-1 " + restored},
		{"the policy is lost again",
			compact + "own cleanup.policy; own retention.ms=5; " + compact + "own cleanup.policy", stopped},
		{"purge under the cluster's former policy",
			"@ log.cleanup.policy=compact; @ log.cleanup.policy; own retention.ms=5", ""},
		{"purge under a broker's former policy",
			"@2 log.cleanup.policy=compact; @2 log.cleanup.policy; own retention.ms=5", ""},
		{"a limit that was lowered under another former setting",
			"own retention.bytes=9; own retention.bytes; own retention.ms=5; " +
				"@ log.cleanup.policy=compact; @ log.cleanup.policy",
			"cleanup.policy= | weir cluster set log.cleanup.policy=compact --yes"},
		{"a lower limit beside the cluster's former policy replaces the topic's",
			"@ log.cleanup.policy=compact; @ log.cleanup.policy; " + compact + "own cleanup.policy retention.ms=5",
			stopped},
		{"a lowered default is no purge", compact + "own cleanup.policy; @ log.retention.ms=5", stopped},
		{"a limit below the cluster's",
			"@ log.retention.ms=-1; " + compact + "own cleanup.policy; own retention.ms=999999999999", ""},
		{"a limit above the cluster's",
			"@ log.retention.ms=5; " + compact + "own cleanup.policy; own retention.ms=6", stopped},
		{"a lowered limit adds no deletion to a default that compacts",
			"@ log.cleanup.policy=compact; own cleanup.policy=delete; own cleanup.policy; own retention.ms=5",
			"cleanup.policy= | weir topic set own cleanup.policy=delete --yes"},
		{"a purge that is undone", compact + "own cleanup.policy; own retention.ms=5; own retention.ms=6", stopped},
		{"a purge outlasts other changes",
			compact + "own cleanup.policy; own retention.ms=5; own retention.bytes=-1", ""},
		{"a lowered limit of compaction", compact + "own cleanup.policy; own delete.retention.ms=5", stopped},
		{"a purge by size leaves a former age",
			"own cleanup.policy=compact retention.ms=-1; own cleanup.policy retention.ms; own retention.bytes=5",
			"retention.ms=-1 | weir topic set own cleanup.policy=compact retention.ms=-1 --yes"},
		{"the longest of two owners",
			"@ log.retention.ms=-1; own retention.ms=999999999999; own retention.ms; @ log.retention.ms",
			"retention.ms=-1 | weir topic set own retention.ms=999999999999 --yes"},
		{"a short limit of the topic hides no longer one",
			"own retention.ms=-1; @ log.retention.ms=5; own retention.ms; @ log.retention.ms", endless},
		{"a broker's value does not end the topic's",
			"own retention.ms=-1; own retention.ms; @2 log.retention.ms=5", endless},
		{"nor does another broker's end the cluster's",
			"@ log.retention.ms=-1; @ log.retention.ms; @3 log.retention.ms=5",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"a broker whose id begins alike", "@22 log.retention.ms=-1; @22 log.retention.ms; @2 log.retention.ms=5",
			"retention.ms=-1 | weir cluster set log.retention.ms=-1 --yes"},
		{"a policy that is named twice", "own cleanup.policy=compact,compact; own cleanup.policy",
			"cleanup.policy= | weir topic set own cleanup.policy=compact,compact --yes"},
	} {
		e := formerEnv{policyEnv: newPolicyEnv(t)}
		for step := range strings.SplitSeq(x.steps, ";") {
			e.apply(step)
		}
		if got := e.describe("own"); got != x.want {
			t.Errorf("%s: got %q, want %q", x.name, got, x.want)
		}
	}
}

func TestMirrorsAndInternalTopicsGetNoReprieve(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	e.commit(Result{Records: []records.Versioned{
		{Record: &records.TopicRecord{Name: "__consumer_offsets", TopicID: [16]byte{7}}},
	}})
	e.apply("@ log.retention.ms=-1")
	e.apply("@ log.retention.ms")
	for _, topic := range []string{"m", "__consumer_offsets"} {
		if got := e.describe(topic); got != "" {
			t.Errorf("%s: got %q", topic, got)
		}
	}
}

func TestEndOfARestoreIsNoLoss(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	e.apply("own retention.ms=-1 retention.bytes=-1")
	e.apply("@ " + hold.RetentionPrefix(e.own) + "i604800000.i-1=" + hold.Value)
	e.apply("own retention.ms retention.bytes")
	if got := e.describe("own"); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestFormerSettingsEndWithTheirTopic(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	for _, step := range []string{
		"own retention.ms=-1", "own retention.ms", "@ log.retention.ms=-1", "@ log.retention.ms",
	} {
		e.apply(step)
	}
	deletion := []records.Versioned{{Record: &records.RemoveTopicRecord{TopicID: e.own}}}
	e.commit(Result{Records: e.core.WithFormerSettings(e.img, deletion)})
	if left := slices.Collect(policy.AllFormer(e.img)); len(left) != 1 || left[0].Owner != "cluster" {
		t.Errorf("got %v", left)
	}
}

func TestRemovedAndTinyLimitsAreLogged(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	for _, x := range [][2]string{
		{"own retention.ms=30", "topic own: " + config.ExplainTinyLimit("retention.ms", "30")},
		{"own retention.ms", "topic own no longer has retention.ms=30"},
		{"own retention.ms segment.ms=5 retention.bytes=-1", ""},
		{"own segment.ms retention.bytes=-1", ""},
		{"@ log.retention.ms=-1", ""},
		{"@ log.retention.ms", "the cluster no longer has log.retention.ms=-1"},
		{"@2 log.retention.bytes=5", "broker 2: " + config.ExplainTinyLimit("log.retention.bytes", "5")},
	} {
		if got := e.apply(x[0]); got != x[1] {
			t.Errorf("%s: got %q, want %q", x[0], got, x[1])
		}
	}
}

func TestEachRemovedLimitIsHeld(t *testing.T) {
	for topicKey, brokerKey := range map[string]string{
		"retention.ms": "log.retention.ms", "retention.bytes": "log.retention.bytes",
		"delete.retention.ms":   "log.cleaner.delete.retention.ms",
		"min.compaction.lag.ms": "log.cleaner.min.compaction.lag.ms",
		"max.compaction.lag.ms": "log.cleaner.max.compaction.lag.ms",
	} {
		for _, key := range []string{"own " + topicKey, "@2 " + brokerKey} {
			e := formerEnv{policyEnv: newPolicyEnv(t)}
			e.apply("@ log.cleanup.policy=compact,delete " + brokerKey + "=5")
			e.apply(key + "=9")
			e.apply(key)
			if got := e.describe("own"); !strings.HasPrefix(got, topicKey+"=9 | ") {
				t.Errorf("without %s: got %q", key, got)
			}
		}
	}
}

func TestOneRequestHoldsTheSettingsOfEachResource(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	e.apply("own retention.ms=7 retention.bytes=8")
	e.apply("@2 log.retention.ms=9")
	own, broker := image.Resource{Type: image.ResourceTopic, Name: "own"}, image.Resource{Type: image.ResourceBroker}
	broker.Name = "2"
	removals := []records.Versioned{
		image.ConfigRecord(own, "retention.ms", nil), image.ConfigRecord(broker, "log.retention.ms", nil),
		image.ConfigRecord(own, "retention.bytes", nil), image.ConfigRecord(own, "cleanup.policy", nil),
	}
	recs := e.core.WithFormerSettings(e.img, removals)
	e.commit(Result{Records: recs})
	topic := "topic." + e.own.String()
	want := []policy.Former{
		{Owner: "broker.2", Setting: "log.retention.ms", Value: "9", UntilMs: math.MaxInt64},
		{Owner: topic, Setting: "retention.bytes", Value: "8", UntilMs: math.MaxInt64},
		{Owner: topic, Setting: "retention.ms", Value: "7", UntilMs: math.MaxInt64},
	}
	if got := slices.Collect(policy.AllFormer(e.img)); !slices.Equal(got, want) || len(recs) != 7 {
		t.Errorf("%d records store %v, want %v", len(recs), got, want)
	}
}

func TestOnlyRemovalsFromTopicsAndBrokersAreHeld(t *testing.T) {
	e := formerEnv{policyEnv: newPolicyEnv(t)}
	e.apply("own retention.ms=7")
	e.apply("m retention.ms=7")
	group := image.Resource{Type: int8(kmsg.ConfigResourceTypeGroupConfig), Name: "own"}
	for _, r := range []records.Versioned{
		image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "own"}, "retention.ms", new("8")),
		image.ConfigRecord(image.Resource{Type: image.ResourceTopic, Name: "m"}, "retention.ms", nil),
		image.ConfigRecord(group, "retention.ms", nil),
		{Record: &records.RemoveTopicRecord{TopicID: e.own}},
	} {
		if recs := e.core.WithFormerSettings(e.img, []records.Versioned{r}); len(recs) != 1 {
			t.Errorf("%+v is followed by %+v", r.Record, recs[1].Record)
		}
	}
}
