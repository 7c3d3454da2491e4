package cluster

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

func listenLocally(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// wantCommand runs a command line of weir with one record as its input.
func wantCommand(t *testing.T, line string, code int, output string) {
	t.Helper()
	if out := testnode.Weir(t, "tea\n", strings.Fields(line)...); out.Code != code || !strings.Contains(out.Stdout+out.Stderr, output) {
		t.Errorf("%s: want exit code %d and %q, got %+v", line, code, output, out)
	}
}

// Three of four servers are down, because the client library picks one at random.
func TestCommandsWithBootstrapServersDown(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for fault, down := range map[string]func(*testing.T) string{
		"refusing": func(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t)) },
		"silent":   func(t *testing.T) string { return listenLocally(t).Addr().String() },
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			n := testnode.New(t, testnode.Options{Props: map[string]string{"group.initial.rebalance.delay.ms": "0"}})
			n.Start(t)
			dead := down(t) + "," + down(t) + "," + down(t) + ","
			flags := strings.NewReplacer("BROKERS", "--bootstrap-server "+dead+n.Addr, "CONTROLLERS", "--bootstrap-controller "+dead+n.Controller)
			for _, c := range [][2]string{
				{"topic create t BROKERS", "Created"},
				{"produce t BROKERS", ""},
				{"console-producer --topic t --timeout 0 BROKERS", ""},
				{"get-offsets --topic t BROKERS", "t:0:2"},
				{"consume t BROKERS", "tea"},
				{"consume t -g a BROKERS", "tea"},
				{"console-consumer --topic t --group b --from-beginning --max-messages 2 BROKERS", "tea"},
				{"console-consumer --topic t --group c --from-beginning --max-messages 2 --command-property group.protocol=consumer BROKERS", "tea"},
				{"configs --alter --group s --add-config share.auto.offset.reset=earliest BROKERS", "Completed"},
				{"console-share-consumer --topic t --group s --max-messages 2 BROKERS", "tea"},
				{"share-groups --describe --group s BROKERS", "START-OFFSET"},
				{"group describe a BROKERS", "Empty"},
				{"consumer-groups --describe --group b BROKERS", "LAG"},
				{"consumer-groups --reset-offsets --group b --topic t --to-earliest --execute BROKERS", "NEW-OFFSET"},
				{"consumer-groups --delete --group b BROKERS", "successful"},
				{"producer-perf-test --topic t --num-records 1 --record-size 1 --throughput -1 --transactional-id x BROKERS", "1 records sent"},
				{"transactions BROKERS describe --transactional-id x", "Commit"},
				{"topics --describe BROKERS", "Leader: 1"},
				{"configs --describe --broker 1 --all BROKERS", "node.id=1"},
				{"log-dirs --describe BROKERS", "t-0"},
				{"features BROKERS describe", "metadata.version"},
				{"metadata-quorum CONTROLLERS describe --status", "LeaderId"},
				{"topics --delete --topic t BROKERS", ""},
			} {
				wantCommand(t, flags.Replace(c[0]), 0, c[1])
			}
		})
	}
}

// Here the metadata still lists the server that is down, as a broker, a leader or the active controller.
func TestCommandsAwaitTheFailoverOfABootstrapServer(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			c := testnode.NewCluster(t, testnode.ClusterOptions{Members: testnode.Nodes(3, testnode.Member{}), Props: map[string]string{
				"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "3", "group.initial.rebalance.delay.ms": "0",
				"broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500", "weir.fast.failure.detection.enable": "false",
			}})
			c.Start(t)
			flag := fmt.Sprintf(" -b %s,%s,%s", c.Node(1).Addr, c.Node(2).Addr, c.Node(3).Addr)
			for _, line := range []string{"topic create t -p 3 -r 3", "produce t", "consume t -g g"} {
				wantCommand(t, line+flag, 0, "")
			}
			coordinator := c.Node(c.Node(1).Admin(t).FindGroupCoordinators(t.Context(), "g")["g"].NodeID)
			if signal == syscall.SIGKILL {
				coordinator.Kill(t)
			} else {
				coordinator.Pause(t)
				defer coordinator.Kill(t)
			}
			var wg sync.WaitGroup
			for line, output := range map[string]string{
				"consumer-groups --describe --group g": "LAG", "group list": "Empty", "get-offsets --topic t": "t:2:",
				"consume t -g h": "tea", "produce t": "", "topics --list": "t\n", "topic describe t": "ISR",
				"consume t": "tea", "group describe g": "LAG", "topics --create --topic u --replication-factor 1": "Created",
			} {
				wg.Go(func() { wantCommand(t, line+flag, 0, output) })
			}
			wg.Wait()
		})
	}
}

// The library has no type for this error, so the tool depends on its text.
func TestConsumerWithoutAResetPolicy(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{Props: map[string]string{"group.initial.rebalance.delay.ms": "0"}})
	n.Start(t)
	wantCommand(t, "topic create t -b "+n.Addr, 0, "")
	wantCommand(t, "console-consumer --topic t --group g --command-property auto.offset.reset=none -b "+n.Addr, 1, "Undefined offset")
}

// Released versions accept this, so scripts may rely on it.
func TestTopicIsCreatedAtTheControllersPort(t *testing.T) {
	t.Parallel()
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	wantCommand(t, "topic create t -p 1 -r 1 -b "+n.Controller, 0, "")
	wantCommand(t, "topics --list -b "+n.Addr, 0, "t\n")
}
