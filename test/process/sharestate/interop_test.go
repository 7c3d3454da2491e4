package sharestate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// randomScript returns requests for which the two systems do not differ on purpose: start offsets and counts of completed
// records never fall, and no leader epoch reads a share partition both before and after an initialization.
func randomScript(seed uint64, lines int, starts map[string]int) string {
	random := rand.New(rand.NewPCG(seed, 0))
	var out strings.Builder
	inits, firstRead := map[string]int{}, map[string]int{} // firstRead: by key and leader epoch, the initializations before it
	for i := range lines {
		key := fmt.Sprintf("r%d | %s %d", random.IntN(2), []string{"t", "u"}[random.IntN(2)], random.IntN(2))
		epoch := int(seed)*100 + i/40
		leader, state := epoch+random.IntN(2), epoch+random.IntN(2)
		switch n := random.IntN(100); {
		case n < 2:
			fmt.Fprintf(&out, "delete %s\n", key)
		case n < 10:
			starts[key] += random.IntN(5)
			inits[key]++
			fmt.Fprintf(&out, "init %s state=%d start=%d\n", key, state, starts[key])
		case n < 30:
			reader := fmt.Sprint(key, " ", leader)
			if before, ok := firstRead[reader]; !ok {
				firstRead[reader] = inits[key]
			} else if before < inits[key] {
				continue
			}
			fmt.Fprintf(&out, "read %s leader=%d\n", key, leader)
		case n < 40:
			fmt.Fprintf(&out, "summary %s\n", key)
		default:
			starts[key] += random.IntN(3)
			fmt.Fprintf(&out, "write %s state=%d leader=%d start=%d complete=%d", key, state, leader, starts[key], int(seed)*1000+i)
			for range random.IntN(4) {
				first := starts[key] + random.IntN(30)
				fmt.Fprintf(&out, " %d-%d:%d:%d", first, first+random.IntN(6), 2*random.IntN(3), 1+random.IntN(2))
			}
			out.WriteString("\n")
		}
	}
	return out.String()
}

// readAll reads all share partitions after randomScript, with a leader epoch between those of its seed and the next.
func readAll(seed int) string {
	return fmt.Sprintf(`read r0 | t 0 leader=%[1]d | t 1 leader=%[1]d | u 0 leader=%[1]d | u 1 leader=%[1]d
read r1 | t 0 leader=%[1]d | t 1 leader=%[1]d | u 0 leader=%[1]d | u 1 leader=%[1]d
summary r0 | t 0 | t 1 | u 0 | u 1
summary r1 | t 0 | t 1 | u 0 | u 1
`, seed*100+99)
}

// joinBatches joins adjacent batches of the same state in responses. Weir always does that, and Kafka not always.
func joinBatches(transcript string) string {
	lines := strings.Split(transcript, "\n")
	for i, line := range lines {
		if !strings.HasPrefix(line, ">") {
			continue
		}
		var words []string
		for _, word := range strings.Fields(line) {
			b, ok := parseBatch(word)
			if n := len(words) - 1; ok {
				if a, ok := parseBatch(words[n]); ok && a.last+1 == b.first && a.state == b.state {
					words[n] = fmt.Sprintf("%d-%d:%s", a.first, b.last, b.state)
					continue
				}
			}
			words = append(words, word)
		}
		lines[i] = strings.Join(words, " ")
	}
	return strings.Join(lines, "\n")
}

type printedBatch struct {
	first int64
	last  int64
	state string // with the delivery count
}

func parseBatch(word string) (b printedBatch, ok bool) {
	_, err := fmt.Sscanf(word, "%d-%d:%s", &b.first, &b.last, &b.state)
	return b, err == nil
}

const stateTopic = "__share_group_state"

// awaitPruning waits until the state topic has been pruned to at most a number of records.
func awaitPruning(t *testing.T, admin *kadm.Client, records int64) {
	testnode.Until(t, testnode.Patience, "pruning", func() error {
		starts, err := admin.ListStartOffsets(t.Context(), stateTopic)
		if err != nil {
			return err
		}
		ends, err := admin.ListEndOffsets(t.Context(), stateTopic)
		if err != nil {
			return err
		}
		if start, end := starts[stateTopic][0].Offset, ends[stateTopic][0].Offset; start <= 0 || end-start > records {
			return fmt.Errorf("the log holds offsets %d to %d", start, end)
		}
		return nil
	})
}

func restartAs(t *testing.T, n *testnode.Node, s *session, system testnode.System) *session {
	n.Stop(t)
	n.Become(t, system)
	n.Start(t)
	s = connect(t, n, s.topics)
	s.awaitCoordinator()
	return s
}

func TestStateSurvivesPruningAndAKill(t *testing.T) {
	n, s := start(t, testnode.Ours, map[string]string{
		"share.coordinator.cold.partition.snapshot.interval.ms": "50", "share.coordinator.state.topic.prune.interval.ms": "20",
	})
	s.run(randomScript(1, 400, map[string]int{}))
	want := s.run(readAll(1))
	awaitPruning(t, n.Admin(t), 8)
	n.Kill(t)
	n.Start(t)
	s = connect(t, n, s.topics)
	s.awaitCoordinator()
	compare(t, "after the restart", s.run(readAll(1)), want)
}

func TestKafkaAndWeirLoadEachOthersDirectory(t *testing.T) {
	testnode.NeedsInterop(t)
	ours, onOurs := start(t, testnode.Ours, nil)
	theirs, onTheirs := start(t, testnode.Apache, nil)
	starts := map[string]int{}
	script := randomScript(1, 600, starts) + readAll(1)
	compare(t, "random requests", onOurs.run(script), joinBatches(onTheirs.run(script)))
	compare(t, "topic configuration", topicConfig(t, ours), topicConfig(t, theirs))
	want := joinBatches(onTheirs.run(readAll(1)))

	// Weir continues Kafka's log and prunes it, and Kafka continues Weir's.
	theirs.SetProp(t, "share.coordinator.state.topic.prune.interval.ms", "20")
	weirOnTheirs := restartAs(t, theirs, onTheirs, testnode.Ours)
	compare(t, "Weir on Kafka's directory", weirOnTheirs.run(readAll(1)), want)
	kafkaOnOurs := restartAs(t, ours, onOurs, testnode.Apache)
	compare(t, "Kafka on Weir's directory", joinBatches(kafkaOnOurs.run(readAll(1))), want)
	script = randomScript(2, 300, starts) + readAll(2)
	compare(t, "random requests after the exchange", weirOnTheirs.run(script), joinBatches(kafkaOnOurs.run(script)))
	want = joinBatches(kafkaOnOurs.run(readAll(2)))
	ours.Stop(t)

	awaitPruning(t, theirs.Admin(t), 300)
	kafkaAgain := restartAs(t, theirs, weirOnTheirs, testnode.Apache)
	compare(t, "Kafka on a log that Weir pruned", joinBatches(kafkaAgain.run(readAll(2))), want)
}

// topicConfig returns the configs that are set on the state topic.
func topicConfig(t *testing.T, n *testnode.Node) string {
	configs, err := n.Admin(t).DescribeTopicConfigs(t.Context(), stateTopic)
	if err != nil {
		t.Fatal(err)
	}
	set := map[string]string{}
	for _, c := range configs[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			set[c.Key] = c.MaybeValue()
		}
	}
	return fmt.Sprint(set)
}
