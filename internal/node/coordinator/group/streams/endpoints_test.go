package streams

import (
	"fmt"
	"testing"
	"time"
)

// A member with old endpoint information gets the whole table, but only the rows that changed are built for it.
func TestEndpointRowsAreBuiltOnce(t *testing.T) {
	const threads = 60
	w := newWorld(t, 2*threads)
	for i := range threads {
		w.add(fmt.Sprint("thread-", i), fmt.Sprint("process-", i))
	}
	for range 4 {
		for _, c := range w.threads {
			w.beat(c)
			c.runs = c.told
		}
		w.pass(2 * time.Second)
	}
	before := w.soft.resolved.endpoints.table(w.group, w.image)
	w.beat(w.add("z", "another"))
	after := w.soft.resolved.endpoints.table(w.group, w.image)
	if len(before) != threads || len(after) != threads+1 {
		t.Fatalf("the table had %d rows and has %d", len(before), len(after))
	}
	for i := range before {
		if &before[i].ActivePartitions[0] != &after[i].ActivePartitions[0] {
			t.Fatalf("row %d was built again", i)
		}
	}
	w.threads[0].endpoints = -1
	w.send(w.threads[0])
	if a, b := w.send(w.threads[0]), w.send(w.threads[0]); &a.PartitionsByUserEndpoint[0] != &b.PartitionsByUserEndpoint[0] {
		t.Error("the table was built again for a second heartbeat")
	}
}
