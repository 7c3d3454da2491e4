package fixes

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/advice"
	"weir/test/harness/testnode"
)

const link = "weir mirror $S --name dr "

func startSites(t *testing.T) (source, target *advice.Rig) {
	t.Helper()
	source = startBrokers(t, 1, "log.cleaner.backoff.ms=100", "log.initial.task.delay.ms=0")
	return source, advice.Start(t, testnode.ClusterOptions{Members: advice.Brokers(1), ClusterID: "AAAAAAAAAAAAAAAAAAAbcw"})
}

// startMirror mirrors the topic t, which has these settings.
func startMirror(t *testing.T, settings ...string) (source, target *advice.Rig) {
	t.Helper()
	source, target = startSites(t)
	source.Topic("t", "1", settings...)
	target.Run(link + "--create --topics t --groups '' --source-bootstrap-server " + source.Node(1).Addr)
	awaitMirror(target, "mirroring +10 ")
	target.Remember()
	return source, target
}

func awaitMirror(r *advice.Rig, row string) { retry(r, link+"--describe | grep -E '"+row+"'") }

func TestPausedMirrors(t *testing.T) {
	_, r := startMirror(t)
	for _, pause := range []string{"--pause", "--pause --topics t"} {
		r.Run(link + pause)
		r.Follow(advice.Step{Finding: "has paused mirrors", Fix: "resume them"})
	}
}

func TestInterruptedPromotionAndReversal(t *testing.T) {
	source, r := startMirror(t)
	interrupt := func() {
		cmd := exec.CommandContext(t.Context(), testnode.Binary(t), "mirror", "-b", r.Node(1).Addr, "--name=dr", "--promote", "--execute", "--quiet-period=50s")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		awaitMirror(r, "promoting")
		if err := cmd.Process.Kill(); err != nil || cmd.Wait() == nil {
			t.Fatal("the promotion did not wait", err)
		}
	}
	interrupt()
	r.Follow(advice.Step{Finding: "is unfinished", Fix: "go back to mirroring"})
	interrupt()
	r.Follow(advice.Step{Finding: "is unfinished", Fix: "finish it"})
	r.Produce(&kgo.Record{Topic: "t"})

	source.Produce(&kgo.Record{Topic: "t", Value: []byte("late")})
	source.Run(link + "--reverse --execute --yes --quiet-period 10ms --source-bootstrap-server " + r.Node(1).Addr)
	source.Follow(advice.Step{Finding: "keeps records that were dropped", Fix: "read copies", Stays: true, Prints: "payload: late"})
}

func TestLinkInTheWrongDirection(t *testing.T) {
	source, r := startSites(t)
	r.Topic("t", "1")
	r.Run(link + "--create --topics t --groups '' --source-bootstrap-server " + source.Node(1).Addr)
	source.Topic("t", "1")
	r.Follow(advice.Step{Finding: "exists already", Fix: "the link mirrors nothing"})
}

func TestSourceIsDownThenLacksTheTopic(t *testing.T) {
	source, r := startMirror(t)
	source.Node(1).Stop(t)
	r.Follow(advice.Step{Finding: "the link dr cannot", Fix: "see its state", Prints: "refused", After: func() { source.Node(1).Start(t) }})
	source.Run("weir topics $S --delete --topic t")
	r.Follow(advice.Step{Finding: "lacks 1 mirrored topic", Fix: "keep it as an ordinary topic", Prints: "nothing was changed", Execute: true})
}

func TestSourceTopicIsRecreated(t *testing.T) {
	source, r := startMirror(t)
	source.Run("weir topics $S --delete --topic t")
	source.Topic("t", "1")
	r.Follow(advice.Step{Finding: "has stopped", Fix: "see the cause for each partition", Stays: true, Prints: "recreated"})
	r.Follow(advice.Step{Finding: "has stopped", Fix: "check them again", Stays: true, Prints: "Resumed"})
	r.Follow(advice.Step{Finding: "has stopped", Fix: "keep the topic as it is", Prints: "nothing was changed", Execute: true})
	r.Produce(&kgo.Record{Topic: "t"})
}

func TestSourceHasCompactedUncopiedRecords(t *testing.T) {
	source, r := startMirror(t, "cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	r.Run(link + "--pause")
	for i := range 4 {
		source.Produce(&kgo.Record{Topic: "t", Key: []byte("k"), Value: fmt.Append(nil, "version-", i), Timestamp: time.Now().Add(time.Duration(i) * time.Second)})
	}
	retry(source, "weir console-consumer $S --topic t --partition 0 --offset 10 --max-messages 1 | grep 'version-[123]'")
	r.Run(link + "--resume")
	r.Follow(advice.Step{Finding: "has stopped", Fix: "see what it would lack", Prints: "nothing was changed", Execute: true})
	awaitMirror(r, "mirroring +14 ")
}

func TestThrottledMirror(t *testing.T) {
	source, r := startMirror(t)
	r.Run(link + "--alter --throttle 1KB/s")
	for range 4 {
		fill(source, "t")
	}
	retry(r, link+"--describe | grep -E ' [2-5][0-9](\\.[0-9]+)?s '") // the finding needs a minute, which is longer than one wait
	r.Follow(advice.Step{Finding: "behind its source", Fix: "see each partition", Prints: "LAG", After: func() { r.Run(link + "--alter --throttle 1GB/s") }})
}
