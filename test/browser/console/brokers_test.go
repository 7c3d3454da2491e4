package console

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/platform"
	"weir/internal/ops/cli"
	"weir/test/harness/testnode"
)

// startUneven returns three nodes whose only topic, orders, has its six partitions on broker 1.
func startUneven(t *testing.T) *fixture {
	f := start(t, testnode.ClusterOptions{})
	f.createOrders(slices.Repeat([][]int32{{1}}, 6)...)
	f.appendRecords("orders", 6, 8, 500_000)
	return f
}

func (f *fixture) waitReplicas(broker, want int) {
	f.t.Helper()
	f.open("/brokers")
	f.until(fmt.Sprintf("%d replicas on broker %d", want, broker),
		`(id, want) => document.querySelector("#row-" + id + ' [data-label="Replicas"]').textContent == want`, broker, want)
}

// waitThrottled waits until the cluster has, or has no, settings of a run.
func (f *fixture) waitThrottled(want bool) {
	f.t.Helper()
	testnode.Until(f.t, testnode.Patience, fmt.Sprint("throttled is ", want), func() error {
		var found string
		for _, entity := range [][]string{{"brokers", "--entity-default"}, {"topics"}} {
			args := []string{"configs", "--bootstrap-server", f.cluster.Node(1).Addr, "--describe", "--entity-type"}
			out := testnode.Weir(f.t, "", append(args, entity...)...)
			if out.Code != 0 {
				return fmt.Errorf("%+v", out)
			}
			found += out.Stdout
		}
		if (strings.Contains(found, "throttled") || strings.Contains(found, "weir.balancing")) != want {
			return fmt.Errorf("the settings are %s", found)
		}
		return nil
	})
}

func (f *fixture) previewMoves(path, throttle string) {
	f.t.Helper()
	f.open(path)
	f.fill("throttle", throttle)
	f.click("Preview")
}

func TestBrokersRebalanceAndDecommission(t *testing.T) {
	f := startUneven(t)
	f.waitReplicas(1, 6)
	f.waitText("% of ")
	f.screenshot("brokers")
	f.click("Broker 1")
	f.waitText("should not be stopped", "6 partitions would be offline", "Online")
	f.waitRow("orders-5", "Leader", "4 MB")
	f.screenshot("broker")
	f.open("/brokers/broker?id=3")
	f.waitText("It can be stopped", "No replicas")

	f.previewMoves("/brokers/rebalance", "20kB/s")
	f.waitRow("Broker 2", "0 → 2")
	f.screenshot("rebalance-preview")
	f.confirm("")
	f.click("Show progress")
	f.waitText("A rebalance is running", "copied", "Moves in progress", "weir rebalance")
	f.screenshot("rebalance-progress")
	f.waitThrottled(true)
	f.click("Cancel the run")
	f.confirm("")
	f.waitText("The run was cancelled")
	f.waitThrottled(false)
	f.waitReplicas(1, 6)

	// No page is open while this one finishes.
	f.previewMoves("/brokers/rebalance", "100MB/s")
	f.confirm("")
	f.waitText("has started")
	f.waitThrottled(false)
	f.click("Show progress")
	f.waitText("A rebalance has finished", "Its throttles are removed")
	f.waitReplicas(3, 2)

	f.open("/brokers/broker?id=3")
	f.click("Decommission")
	f.screenshot("decommission")
	f.click("Preview")
	f.screenshot("decommission-preview")
	f.confirm("")
	f.click("Show progress")
	f.waitText("The decommission of broker 3 has finished", "cordon")
	f.screenshot("decommission-finished")
	f.waitReplicas(3, 0)
	f.waitText("Cordoned")

	f.previewMoves("/brokers/decommission?broker=2", "100 MB/s")
	f.pasteCommand()
	f.waitReplicas(1, 6)
}

func TestOldPreviewsDoNotRefillADecommissionedBroker(t *testing.T) {
	f := startUneven(t)
	var previews []string
	keepPreview := func() {
		f.waitFor("form.confirm")
		previews = append(previews, f.location())
	}
	f.previewMoves("/brokers/rebalance", "100MB/s")
	f.waitRow("Broker 3", "0 → 2")
	keepPreview()
	f.previewMoves("/brokers/decommission?broker=1", "100MB/s")
	f.waitRow("Broker 3", "0 → 3")
	keepPreview()
	f.open("/topics/move?name=orders")
	f.clickOn(`input[name="to"][value="3"]`)
	f.click("Preview")
	keepPreview()

	f.previewMoves("/brokers/decommission?broker=3", "100MB/s")
	f.confirm("")
	f.click("Show progress")
	f.waitText("The decommission of broker 3 has finished")

	for _, preview := range previews {
		f.open(preview)
		f.confirm("")
		f.waitText("broker 3 has been cordoned")
		f.waitThrottled(false)
	}
	f.waitReplicas(1, 6)
	f.waitReplicas(3, 0)
}

func TestRunOfKilledProcessIsCancelledOrResumed(t *testing.T) {
	f := startUneven(t)
	abandon := func() {
		cmd := exec.Command(testnode.Binary(t), "rebalance", "--bootstrap-server", bootstrap(f.cluster), "--execute", "--throttle", "20kB/s")
		wait, err := platform.StartChild(cmd)
		f.check(err)
		f.open("/brokers/moves")
		f.waitText("A rebalance is unfinished", "Moves in progress", "weir rebalance")
		f.check(cmd.Process.Signal(syscall.SIGKILL))
		if wait() == nil {
			t.Fatal("the rebalance has finished before it was killed")
		}
	}
	abandon()
	f.screenshot("rebalance-unfinished")
	f.click("Cancel the run")
	f.confirm("")
	f.waitText("The run was cancelled")
	f.waitThrottled(false)

	abandon()
	f.click("Cancel the run")
	f.pasteCommand()
	f.waitThrottled(false)
	f.open("/brokers/moves")
	f.waitText("Nothing is being moved")

	abandon()
	f.click("Resume here")
	f.click("Preview")
	f.waitText("This takes over an unfinished run", "20 kB/s")
	f.waitNoText("50 MB/s")
	f.previewMoves("/brokers/rebalance", "50MB/s")
	f.waitText("replaces the unfinished run's 20 kB/s")
	f.pasteCommand()
	f.waitThrottled(false)
	f.waitReplicas(1, 2)
}

// A second sample would find the cluster idle and even, and would move nothing.
func TestRebalanceRunsTheReviewedTrafficPlan(t *testing.T) {
	f := start(t, testnode.ClusterOptions{})
	f.createOrders([]int32{1, 2, 3}, []int32{1, 3, 2}, []int32{2, 3, 1}, []int32{2, 1, 3}, []int32{3, 1, 2},
		[]int32{3, 2, 1})
	stop := f.writeNumbers(20_000)
	// On a busy machine the writes come in bursts, and the planner then distrusts its sample.
	testnode.Until(t, 2*testnode.Patience, "a sample is steady enough for a plan", func() error {
		f.previewMoves("/brokers/rebalance?sample=8", "100MB/s")
		if text := f.text(); strings.Contains(text, "came in bursts") && f.count("form.confirm") == 0 {
			return errors.New(text)
		}
		return nil
	})
	f.waitText("--sample 8s", "Traffic", "Writes", "The button runs this plan")
	stop()
	f.click("Moves")
	f.screenshot("rebalance-traffic")
	reviewed := eval[map[string]string](f.browser, `Object.fromEntries(
		[...document.querySelectorAll("details tbody tr")].map(r => [r.cells[0].innerText, r.cells[2].innerText]))`)
	if len(reviewed) == 0 {
		t.Fatal("the plan moves nothing")
	}
	f.confirm("")
	f.click("Show progress")
	f.waitText("A rebalance has finished")
	topics, err := f.admin.ListTopics(t.Context(), "orders")
	f.check(err)
	for _, p := range topics["orders"].Partitions {
		want, moves := reviewed[fmt.Sprint("orders-", p.Partition)]
		if got := cli.Join(p.Replicas, ", "); moves && got != want {
			t.Errorf("partition %d is on %s, but the preview said %s", p.Partition, got, want)
		}
	}
}
