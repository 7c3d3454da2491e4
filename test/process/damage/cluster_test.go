package damage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
	"weir/internal/node/network/peer"
	"weir/test/harness/testnode"
)

const (
	dataDir = "/data"
	timeout = 30 * time.Second
)

const properties = `
process.roles=broker,controller
controller.listener.names=CONTROLLER
log.dirs=/data
weir.unclean.recovery.timeout.ms=500
min.insync.replicas=2
transaction.state.log.num.partitions=1
controller.quorum.election.timeout.ms=100
controller.quorum.election.backoff.max.ms=100
broker.heartbeat.interval.ms=50
broker.session.timeout.ms=1500
replica.fetch.wait.max.ms=50
replica.fetch.backoff.ms=50
log.initial.task.delay.ms=0
log.retention.check.interval.ms=100
log.flush.offset.checkpoint.interval.ms=100
log.flush.start.offset.checkpoint.interval.ms=100
replica.high.watermark.checkpoint.interval.ms=100
log.cleaner.dedupe.buffer.size=2097152
log.cleaner.backoff.ms=100
metadata.max.idle.interval.ms=0
metadata.log.max.record.bytes.between.snapshots=1000
internal.metadata.log.segment.bytes=2048
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// files is a disk's content by path. The paths of folders end in a slash.
type files map[string]string

func (f files) read(t *testing.T, disk vfs.FS, dir string) files {
	entries, err := disk.ReadDir(dir)
	must(t, err)
	f[dir+"/"] = ""
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			f.read(t, disk, name)
		} else if raw, err := vfs.ReadFile(disk, name); !errors.Is(err, fs.ErrNotExist) { // a running node renames files
			must(t, err)
			f[name] = string(raw)
		}
	}
	return f
}

func (f files) disk(t *testing.T) *memfs.FS {
	disk := memfs.New()
	for name, content := range f {
		must(t, disk.MkdirAll(path.Dir(name), 0o755))
		if !strings.HasSuffix(name, "/") {
			must(t, vfs.WriteFileAtomic(disk, name, []byte(content)))
		}
	}
	return disk
}

// layout is the settings of nodes 0 to 2.
type layout [3]struct {
	addr   string
	static *config.Static
	node   *config.Node
}

func newLayout(t *testing.T) (l layout) {
	var controllers, voters [3]string
	for id := range l {
		l[id].addr, controllers[id] = fmt.Sprint("127.0.0.1:", testnode.FreePort(t)), fmt.Sprint("127.0.0.1:", testnode.FreePort(t))
		voters[id] = fmt.Sprintf("%d@%s", id, controllers[id])
	}
	for id := range l {
		text := fmt.Sprintf("%snode.id=%d\nlisteners=PLAINTEXT://%s,CONTROLLER://%s\ncontroller.quorum.voters=%s\n",
			properties, id, l[id].addr, controllers[id], strings.Join(voters[:], ","))
		var err error
		l[id].static, _, err = config.Load("server.properties", []byte(text), nil)
		must(t, err)
		l[id].node, err = l[id].static.Node()
		must(t, err)
	}
	return l
}

func (l layout) format(t *testing.T) (disks [3]files) {
	for id, n := range l {
		disk := memfs.New()
		q, err := format.QuorumFor(n.node, format.Choice{})
		must(t, err)
		must(t, format.Format(format.Options{
			FS:          disk,
			Rand:        rng.New(uint64(id)),
			ClusterID:   "4L6g3nShT-eMCtK--X86sw",
			NodeID:      n.node.NodeID,
			LogDirs:     n.node.LogDirs,
			MetadataDir: n.node.MetadataDir,
			Quorum:      q,
		}))
		disks[id] = files{}.read(t, disk, dataDir)
	}
	return disks
}

type node struct {
	disk    *memfs.FS
	client  *peer.Client
	stop    func(handOver time.Duration)
	serving atomic.Bool
	ended   atomic.Bool

	mu  sync.Mutex
	log strings.Builder
}

func (n *node) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(p)
}

func (n *node) logText() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

// start launches a node without waiting for it.
func (l layout) start(t *testing.T, id int32, disk files) *node {
	n := &node{disk: disk.disk(t)}
	n.client = peer.New(peer.Options{
		Node:      id,
		ClientID:  "test",
		Addresses: func() []string { return []string{l[id].addr} },
		Clock:     clock.System{},
		Logger:    slog.New(slog.DiscardHandler),
	})
	life, end := context.WithCancel(context.Background())
	leaving, leave := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		defer n.ended.Store(true)
		handler := slog.NewTextHandler(n, nil)
		b, err := broker.Start(life, broker.Options{
			Static:    l[id].static,
			Node:      l[id].node,
			FS:        n.disk,
			Clock:     clock.System{},
			Loggers:   loggers.New(handler, slog.LevelInfo),
			OpenFiles: 1000,
		})
		if err == nil {
			n.serving.Store(true)
			select {
			case <-life.Done():
			case <-b.Failed():
			}
			n.serving.Store(false)
			err = b.Shutdown(leaving)
		}
		if err != nil {
			slog.New(handler).Error("exit", "err", err)
		}
	})
	n.stop = func(handOver time.Duration) {
		n.client.Close()
		end()
		defer time.AfterFunc(handOver, leave).Stop()
		running.Wait()
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of node %d:\n%s", id, n.logText())
		}
		n.stop(0)
	})
	return n
}

type cluster [3]*node

func (l layout) startAll(t *testing.T, disks [3]files) (c cluster) {
	for id := range c {
		c[id] = l.start(t, int32(id), disks[id])
	}
	return c
}

func ask[R kmsg.Response](n *node, req kmsg.Request) (res R, err error) {
	if !n.serving.Load() {
		return res, errors.New("the node does not serve")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	r, err := n.client.Do(ctx, req)
	if err != nil {
		return res, err
	}
	return r.(R), nil
}
