package bench

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// splitCores gives the lower half of the cores to the clients, and the rest to the brokers.
func splitCores(all unix.CPUSet) (clients, brokers unix.CPUSet, err error) {
	if all.Count() < 2 {
		return clients, brokers, errors.New("brokers and clients on separate cores need at least two cores")
	}
	brokers = all
	for core := 0; clients.Count() < all.Count()/2; core++ {
		if all.IsSet(core) {
			clients.Set(core)
			brokers.Clear(core)
		}
	}
	return clients, brokers, nil
}

// moveToCores confines all threads of this process, and so the processes that it starts from now on.
func moveToCores(cores unix.CPUSet) error {
	runtime.GOMAXPROCS(cores.Count())
	for moved := true; moved; { // a thread that has not moved yet may start another
		moved = false
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			var current unix.CPUSet
			if err == nil {
				err = unix.SchedGetaffinity(id, &current)
			}
			if err == nil && current != cores {
				moved, err = true, unix.SchedSetaffinity(id, &cores)
			}
			if err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("moving thread %s to other cores: %w", thread.Name(), err)
			}
		}
	}
	return nil
}

// startNodeOnOwnCores starts a node on the brokers' cores, so that its runtime sizes itself for them. This process then stays
// on the clients' cores until the group ends.
func (b *Bench) startNodeOnOwnCores() {
	b.Helper()
	clients, brokers, err := splitCores(b.cores)
	b.check(err)
	group := b.T
	group.Cleanup(func() {
		if err := moveToCores(b.cores); err != nil {
			group.Error(err)
		}
	})
	b.check(moveToCores(brokers))
	b.startNode(nil, nil)
	b.check(moveToCores(clients))
	var got unix.CPUSet
	b.check(unix.SchedGetaffinity(b.pids()[0], &got))
	if got != brokers {
		b.Fatalf("the node runs on the cores %x, want %x", got, brokers)
	}
	b.brokerCores = brokers.Count()
}
