package controller

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// unknownFile stands for that of Apache Kafka, or of an earlier release.
const unknownFile = "?"

func (e formerEnv) loadFile(lines string) *config.Static {
	static, _, err := config.Load("file", nil, strings.Fields("process.roles=broker "+lines))
	if err != nil {
		e.t.Fatal(err)
	}
	return static
}

// restart registers a broker whose file has some lines.
func (e formerEnv) restart(id int32, lines string) {
	var features []image.FeatureRange
	if lines != unknownFile {
		static := e.loadFile(lines)
		file, _ := policy.FileFeature(config.NewEffective(static, nil, nil), static.Raw)
		features = append(features, file)
	}
	delete(e.core.soft.brokers, id) // the session of its last run has ended
	if err := e.join(id, true, features...); err != nil {
		e.t.Fatal(err)
	}
}

// run takes steps such as "2: log.retention.ms=5" for a start with a file, "2,3: ", "-2" for an unregistration, or a
// change of settings in the form of policyEnv.send.
func (e formerEnv) run(steps string) {
	for step := range strings.SplitSeq(steps, ";") {
		step = strings.TrimSpace(step)
		ids, lines, isStart := strings.Cut(step, ":")
		gone, err := strconv.Atoi(step)
		switch {
		case isStart:
			for text := range strings.SplitSeq(ids, ",") {
				id, _ := strconv.Atoi(text)
				e.restart(int32(id), strings.TrimSpace(lines))
			}
		case err == nil:
			e.commit(e.core.UnregisterBroker(e.step(), &kmsg.UnregisterBrokerRequest{BrokerID: int32(-gone)}))
		default:
			e.apply(step)
		}
	}
}

// follow returns a topic's value of a key on a broker whose own file would delete everything at once.
func (e formerEnv) follow(key string) string {
	file := e.loadFile("log.retention.ms=0 log.retention.bytes=0 log.cleanup.policy=compact,delete " +
		"log.cleaner.delete.retention.ms=0 log.cleaner.max.compaction.lag.ms=1")
	defaults := config.NewEffective(file, nil, nil)
	all, _ := policy.Inherit(e.img, defaults).ApplyFloors(e.img, "own")
	entries := defaults.DescribeTopic(all)
	return *entries[slices.IndexFunc(entries, func(x config.Entry) bool { return x.Name == key })].Value
}

func TestClusterKeepsWhatAnyFileKeeps(t *testing.T) {
	const (
		all, endless, short = "1,2,3,4: ", "log.retention.hours=-1", "log.retention.ms=5"
		week, forEver, five = "retention.ms=604800000", "retention.ms=-1", "retention.ms=5"
		protect             = "; @ weir.protection.topic.own=true; "
	)
	for _, x := range []struct{ name, steps, want string }{
		{"every file is short", all + short, five},
		{"the first file is short", all + "; 1: " + short, week},
		{"the last file lacks the key", "1,2,3: " + short + "; 4: ", week},
		{"a new broker lacks it", all + endless + "; 5: ", forEver},
		{"a new broker is short", all + endless + "; 5: " + short, forEver},
		{"every file loses the line", all + endless + "; " + all, forEver},
		{"every file loses a short line", all + short + "; " + all, week},
		{"all but one are lowered", all + endless + "; 1,2,3: " + short, forEver},
		{"the last one only loses the line", all + endless + "; 1,2,3: " + short + "; 4: ", forEver},
		{"all are lowered", all + endless + "; " + all + short, five},
		{"all are lowered after losing the line", all + endless + "; " + all + "; " + all + short, five},
		{"the longest of the lowered",
			all + endless + "; 1,2,3: " + short + "; 4: log.retention.ms=9", "retention.ms=9"},
		{"the default is written down", all + endless + "; " + all + "log.retention.hours=168", week},
		{"another key is lowered", all + endless + "; " + all + "log.retention.bytes=5", forEver},

		{"the only long broker leaves", all + "; 5: " + endless + "; -5", forEver},
		{"a broker without the line leaves", all + short + "; 5: ; -5", five},
		{"a holder of replicas is unregistered", all + short + "; 1: " + endless + "; -1", forEver},
		{"a file changes meanwhile", all + short + "; 1: " + endless + "; -1; 2: log.retention.ms=4", forEver},
		{"its successor lacks the line", all + short + "; 1: " + endless + "; -1; 1: ", forEver},
		{"its successor is short", all + short + "; 1: " + endless + "; -1; 1: " + short, five},

		{"an unknown file lengthens nothing", "1,2,3: " + short, five},
		{"an unknown file prevents lowering", "1,2,3: ; 1,2,3: " + short, week},
		{"until it is known", "1,2,3: ; " + all + short, five},
		{"a rollback and an upgrade", all + endless + "; " + all + unknownFile + "; " + all, forEver},

		{"a value for the cluster", all + endless + "; " + all + "; @ " + short, five},
		{"a value for one broker", all + endless + "; @2 " + short, forEver},
		{"a longer one for one broker", all + short + "; @2 log.retention.ms=-1", forEver},
		{"that broker leaves", all + short + "; @2 log.retention.ms=-1; -2", forEver},
		{"a value after it has left", all + "; @2 log.retention.ms=-1; -2; @ " + short, five},
		{"a broker with a shorter one leaves", all + "; @2 log.retention.ms=9; -2; @ " + short, five},
		{"a value for each broker", all + "; @1 " + short + "; @2 " + short + "; @3 " + short + "; @4 " + short, five},
		{"a value for the topic", all + endless + "; own " + five, five},
		{"a removed value outlasts short files", all + short + "; @ log.retention.ms=-1; @ log.retention.ms", forEver},
		{"a removed value that kept less resists nothing",
			all + "; own retention.ms=9; own retention.ms; @ " + short, five},
		{"a removed value that kept more does",
			all + short + "; own retention.ms=9; own retention.ms; @ " + short, "retention.ms=9"},

		{"a protected topic inherits it", all + protect + all + short, week},
		{"a restart after the protection",
			all + protect + all + short + "; @ weir.protection.topic.own; 1: " + short, week},
		{"a protected topic has its own", all + "; own retention.ms=9" + protect + all + short + "; own retention.ms=3",
			"retention.ms=3"},

		{"size", all + "; 1,2,3: log.retention.bytes=5", "retention.bytes=-1"},
		{"size in every file", all + "; " + all + "log.retention.bytes=5", "retention.bytes=5"},
		{"compaction", all + "; 1: log.cleanup.policy=compact,delete", "cleanup.policy=delete"},
		{"compaction in every file", all + "; " + all + "log.cleanup.policy=compact", "cleanup.policy=compact"},
		{"deletion", all + "log.cleanup.policy=compact; " + all, "cleanup.policy="},
		{"no policy in every file",
			all + "log.cleanup.policy=; " + all + "log.cleanup.policy=delete", "cleanup.policy=delete"},
		{"tombstones", all + "log.cleaner.delete.retention.ms=999999999; " + all, "delete.retention.ms=999999999"},
		{"lag", all + "log.cleaner.min.compaction.lag.ms=9; " + all, "min.compaction.lag.ms=9"},
	} {
		e := formerEnv{newPolicyEnv(t)}
		e.run(x.steps)
		key, want, _ := strings.Cut(x.want, "=")
		if got := e.follow(key); got != want {
			t.Errorf("%s: %s is %q, want %q", x.name, key, got, want)
		}
	}
}

func TestFilesThatKeepAllTheyKeptNeedNoRecord(t *testing.T) {
	e := formerEnv{newPolicyEnv(t)}
	e.run("1,2,3,4: ; 1,2,3,4: log.retention.hours=-1; 1,2,3,4: ; 1,2,3,4: log.retention.ms=5")
	if count := e.img.Protections().Len(); count != 0 {
		t.Errorf("%d configs are left", count)
	}
}

func TestDefaultsThatNoFileHasAreHeldAndProtected(t *testing.T) {
	e := formerEnv{newPolicyEnv(t)}
	e.run("1,2,3,4: log.retention.hours=-1; 1,2,3,4: ; @ weir.protection.topic.own=true")
	cluster := image.Resource{Type: image.ResourceBroker}
	if held := policy.ListHeld(e.img, nil, cluster); len(held) != 1 || held["log.retention.ms"] != "-1" {
		t.Errorf("got %v", held)
	}
	e.change("own retention.ms=999999999999", "retention.ms")
	e.change("@ log.retention.ms=999999999999", "retention.ms")
	e.change("@ log.retention.ms=-1", "")
	if held := policy.ListHeld(e.img, nil, cluster); len(held) != 0 {
		t.Errorf("with a stored value: got %v", held)
	}
}
