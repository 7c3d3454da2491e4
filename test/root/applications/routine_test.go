package applications

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

// changeEach does a rolling restart, and calls change while a node is down.
func (r *rig) changeEach(change func(machine)) {
	for _, m := range r.machines {
		r.awaitSafeToStop(m.Node)
		m.Stop(r)
		change(m)
		r.start(m)
	}
}

// changeAll calls change for each node while all are down.
func (r *rig) changeAll(change func(machine)) {
	for _, m := range r.machines {
		m.Signal(r, syscall.SIGTERM)
	}
	for _, m := range r.machines {
		r.await("the node stops cleanly", func() error {
			if m.Running() || m.ExitCode() != 0 {
				return fmt.Errorf("the log of node %d ends with: %s", m.ID, m.LogTail(1))
			}
			return nil
		})
	}
	for _, m := range r.machines {
		change(m)
	}
	r.start(r.machines...)
}

func (r *rig) upgrade() {
	r.changeEach(func(m machine) { m.SetBinary(testnode.Binary(r)) })
}

func (r *rig) restart() {
	r.changeEach(func(machine) {})
}

func (r *rig) electPreferredLeaders() {
	r.weir("leader-election", "--election-type", "preferred", "--all-topic-partitions")
}

// addPartitions ends with a restart, because Java's clients would otherwise take five minutes to notice.
func (r *rig) addPartitions() {
	for _, topic := range topics {
		r.weir("topics", "--alter", "--topic", topic, "--partitions", "4")
	}
	r.feed.client.ForceMetadataRefresh()
	r.restart()
}

func (r *rig) setLogDirs(m machine, dirs ...string) {
	m.LogDirs = dirs
	m.SetProp(r, "log.dirs", strings.Join(dirs, ","))
}

func (r *rig) formatEmptyDisks(m machine) {
	r.check(testnode.RunShell(`"$1" storage format -c "$2" -t "$3" --no-initial-controllers --ignore-formatted`,
		testnode.Binary(r), m.Properties(), testnode.ClusterID))
}

func (r *rig) addDisks() {
	r.changeEach(func(m machine) {
		r.setLogDirs(m, m.LogDirs[0], filepath.Join(m.disks[1].Path, "data"))
		r.formatEmptyDisks(m)
	})
}

func (r *rig) moveToSecondDisks() { r.moveToDisks(1) }

func (r *rig) moveToDisks(index int) {
	r.reassign(func(a *assignment) {
		for _, id := range a.Replicas {
			a.LogDirs = append(a.LogDirs, r.cluster.Node(id).LogDirs[index])
		}
	})
}

func (r *rig) replaceSecondDisk() {
	m := r.machines[0]
	r.awaitSafeToStop(m.Node)
	m.Stop(r)
	r.check(os.RemoveAll(m.LogDirs[1]))
	r.formatEmptyDisks(m)
	r.start(m)
}

func (r *rig) removeSecondDisks() {
	if len(r.machines) == 1 {
		r.moveToDisks(0) // no other broker has copies
	}
	r.changeEach(func(m machine) { r.setLogDirs(m, m.LogDirs[0]) })
}

// assignment is an entry of the file that weir reassign-partitions reads.
type assignment struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Replicas  []int32  `json:"replicas"`
	LogDirs   []string `json:"log_dirs,omitempty"`
}

// reassign applies change to every partition, including those of the coordinators.
func (r *rig) reassign(change func(*assignment)) {
	all, err := kadm.NewClient(r.newClient()).ListTopicsWithInternal(r.Context())
	r.check(err)
	r.check(all.Error())
	var assignments []assignment
	all.EachPartition(func(p kadm.PartitionDetail) {
		a := assignment{Topic: p.Topic, Partition: p.Partition, Replicas: p.Replicas}
		change(&a)
		assignments = append(assignments, a)
	})
	text, err := json.Marshal(map[string]any{"version": 1, "partitions": assignments})
	r.check(err)
	file := filepath.Join(r.dir, "move.json")
	r.check(os.WriteFile(file, text, 0o644))
	r.weir("reassign-partitions", "--reassignment-json-file", file, "--execute", "--throttle", "50000000")
	r.weir("reassign-partitions", "--reassignment-json-file", file, "--verify", "--wait")
}

func (r *rig) addBroker() {
	r.spare.Start(r)
	r.weir("rebalance", "--execute")
}

// moveReplicas moves each partition's preferred replica to a broker that has none of it.
func (r *rig) moveReplicas() {
	r.reassign(func(a *assignment) {
		for _, n := range r.cluster.Nodes {
			if !slices.Contains(a.Replicas, n.ID) {
				a.Replicas[0] = n.ID
				return
			}
		}
	})
}

func (r *rig) replaceBroker() {
	r.awaitSafeToStop(r.spare)
	r.spare.Stop(r)
	r.spare.Wipe(r)
	r.spare.Start(r)
	r.awaitHealth()
}

func (r *rig) removeBroker() {
	id := fmt.Sprint(r.spare.ID)
	r.weir("decommission", id, "--execute")
	r.spare.Stop(r)
	r.weir("cluster", "unregister", "--id", id)
}

func (r *rig) activeController() machine {
	return r.machines[r.cluster.WaitLeader(r, timeout, -1).Leader-1]
}

func (r *rig) replaceController() {
	m := r.activeController()
	r.awaitSafeToStop(m.Node)
	r.weir("metadata-quorum", "remove-controller", "--controller-id", fmt.Sprint(m.ID),
		"--controller-directory-id="+m.DirectoryID(r))
	m.Stop(r)
	r.check(os.RemoveAll(m.LogDirs[0]))
	r.formatEmptyDisks(m)
	r.start(m)
	r.weir("metadata-quorum", "--command-config", m.Properties(), "add-controller")
}

func (r *rig) changeControllerAddresses() {
	var addresses []string
	for _, m := range r.machines {
		m.Controller = fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(r.parent))
		addresses = append(addresses, m.Controller)
	}
	r.changeAll(func(m machine) {
		m.SetProp(r, "listeners", "PLAINTEXT://"+m.Addr+",CONTROLLER://"+m.Controller)
		m.SetProp(r, "controller.quorum.bootstrap.servers", strings.Join(addresses, ","))
	})
}

// restoreOntoOverlay takes a backup and restores it at once, to the file system of a container without a volume.
func (r *rig) restoreOntoOverlay() {
	r.changeAll(func(m machine) {
		r.check(testnode.RunShell(`cd "$1"
			tar -czf backup.tar.gz data
			mv data data.old
			mkdir data lower upper work`, m.disks[0].Path))
		r.mountOverlay(m)
		r.check(testnode.RunShell(`tar -xzf "$1/backup.tar.gz" -C "$1"`, m.disks[0].Path))
	})
}

// mountOverlay needs no cleanup, because the lazy unmount of the disk includes what is mounted below it.
func (r *rig) mountOverlay(m machine) {
	r.check(testnode.RunShell(`cd "$1"
		mount -t overlay overlay -o "lowerdir=$1/lower,upperdir=$1/upper,workdir=$1/work" data`, m.disks[0].Path))
}
