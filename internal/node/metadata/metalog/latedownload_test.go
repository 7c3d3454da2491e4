package metalog

import (
	"slices"
	"testing"

	"weir/internal/common/protocol/records"
)

// A new leader, or a snapshot of the follower's own, makes it fetch again while a download is still running.
func TestDownloadEndsWhenTheLogContinues(t *testing.T) {
	q := newObservedQuorum(t)
	q.write("a", 3)
	lead, follower := q.leader(), q.nodes[observer]
	lead.snapshot()
	q.run(10)

	queued := len(q.queue)
	follower.mu.Lock()
	err := follower.startInstall(*lead.latest())
	follower.release()
	if err != nil || len(q.queue) == queued {
		t.Fatalf("the download did not start: %v", err)
	}
	delayed := slices.Clone(q.queue[queued:])
	q.queue = q.queue[:queued]
	q.write("b", 3)
	q.queue = append(q.queue, delayed...)
	q.run(1000)

	if len(follower.loaded) > 0 || !slices.Equal(follower.names, lead.names) {
		t.Errorf("the follower went back to %v, and has %v", follower.loaded, follower.names)
	}
}

// completeDownload gives the observer all of the leader's snapshot, and stops its polling before it is installed.
func completeDownload(t *testing.T, q *quorum) (lead, follower *member) {
	t.Helper()
	q.write("a", 3)
	lead, follower = q.leader(), q.nodes[observer]
	lead.snapshot()
	q.run(10)

	follower.mu.Lock()
	err := follower.startInstall(*lead.latest())
	follower.release()
	if err != nil {
		t.Fatal(err)
	}
	deliverWithoutPolling(q)
	if !follower.install.whole {
		t.Fatal("the download is incomplete")
	}
	return lead, follower
}

func deliverWithoutPolling(q *quorum) {
	for range 100 {
		calls := q.queue
		q.queue = nil
		for _, call := range calls {
			call()
		}
	}
}

func TestCompleteDownloadEndsWhenTheLogContinues(t *testing.T) {
	q := newObservedQuorum(t)
	lead, follower := completeDownload(t, q)
	end := follower.LogEnd()
	idle := []records.Versioned{{Record: &records.NoOpRecord{}}}
	if _, err := lead.Append(lead.Leader().Epoch, idle, true); err != nil {
		t.Fatal(err)
	}
	deliverWithoutPolling(q)
	if follower.LogEnd() == end {
		t.Fatal("the log did not continue")
	}
	q.write("b", 3)
	q.run(1000)

	if len(follower.loaded) > 0 || !slices.Equal(follower.names, lead.names) {
		t.Errorf("the follower went back to %v, and has %v", follower.loaded, follower.names)
	}
}

// Checking a large snapshot can outlast the fetch timeout. The leader then offers it again.
func TestCompleteDownloadDoesNotStartAgain(t *testing.T) {
	q := newObservedQuorum(t)
	lead, follower := completeDownload(t, q)
	q.cut[observer] = true
	follower.mu.Lock()
	err := follower.startInstall(*lead.latest())
	follower.release()
	q.run(10)

	if err != nil || len(follower.loaded) != 1 {
		t.Errorf("the follower loaded %v: %v", follower.loaded, err)
	}
}
