package weirtest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/loggers"
	"weir/internal/base/rng"
	"weir/internal/base/vfs"
	"weir/internal/broker"
	"weir/internal/config"
	"weir/internal/metadata/format"
)

const (
	// openFiles bounds the log files that a node keeps open, since all nodes share the limit of the process.
	openFiles = 256
	// minorityStopTimeout ends the wait for a successor that cannot be elected.
	minorityStopTimeout = 250 * time.Millisecond
)

// Node is one broker and controller of a Cluster.
type Node struct {
	cluster        *Cluster
	id             int32
	dir            string
	clientAddr     string
	internalAddr   string
	controllerAddr string
	registryAddr   string
	registryURL    string
	static         *config.Static
	config         *config.Node
	run            *run // nil while the node is down
}

// run is a node's life from one start to the next stop.
type run struct {
	abort   context.CancelFunc // of the start
	started chan struct{}      // closed when broker or err is set
	broker  *broker.Broker
	err     error
}

// Addr returns the host:port for clients. It stays the same across restarts.
func (n *Node) Addr() string { return n.clientAddr }

// RegistryURL returns the URL of the node's schema registry. It stays the same across restarts.
func (n *Node) RegistryURL() string {
	n.cluster.t.Helper()
	if n.registryURL == "" {
		n.cluster.t.Fatalf("weirtest: there is no schema registry: pass weirtest.Registry() to Start")
	}
	return n.registryURL
}

// Stop shuts the node down as SIGTERM would: it hands its partitions to other nodes and marks its data as clean.
// It does nothing if the node is down.
func (n *Node) Stop() {
	n.cluster.t.Helper()
	n.check(n.end(n.shutdown))
}

// Kill ends the node as kill -9 would: its connections are cut, the other nodes have to notice, and its next start
// recovers its logs. It does nothing if the node is down.
func (n *Node) Kill() {
	n.cluster.t.Helper()
	n.check(n.end(kill))
}

// Restart starts the node on the same address and data, after a Stop if it is running. It returns when the node serves
// clients; the node may still have to catch up on its partitions. No node can start without a majority, so until one is
// running Restart returns at once, and the call that completes the majority waits for all of them.
func (n *Node) Restart() {
	c := n.cluster
	c.t.Helper()
	n.Stop()
	n.launch()
	if c.hasMajority() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		n.check(c.awaitNodes(ctx))
	}
}

func (n *Node) check(err error) {
	n.cluster.t.Helper()
	if err != nil {
		n.cluster.t.Fatalf("weirtest: %v", err)
	}
}

func (n *Node) format(clusterID string) error {
	quorum, err := format.QuorumFor(n.config, format.Choice{})
	if err != nil {
		return err
	}
	return format.Format(format.Options{
		FS:          vfs.OS(),
		NowMs:       time.Now().UnixMilli(),
		Rand:        rng.System(),
		ClusterID:   clusterID,
		NodeID:      n.id,
		LogDirs:     n.config.LogDirs,
		MetadataDir: n.config.MetadataDir,
		Quorum:      quorum,
	})
}

// launch starts the node in the background, because a start waits for the other nodes.
func (n *Node) launch() {
	handler := slog.NewTextHandler(n.cluster.log.writer(n.id), &slog.HandlerOptions{Level: loggers.Everything})
	ctx, abort := context.WithCancel(context.Background())
	r := &run{abort: abort, started: make(chan struct{})}
	n.run = r
	go func() {
		defer close(r.started)
		r.broker, r.err = broker.Start(ctx, broker.Options{
			Static:      n.static,
			Node:        n.config,
			FS:          vfs.OS(),
			Clock:       clock.System{},
			Loggers:     loggers.New(handler, slog.LevelInfo),
			OpenFiles:   openFiles,
			Version:     "weirtest",
			SharedClock: true,
		})
	}()
}

// awaitStarts returns at the first failure, since the other nodes may be waiting for the one that failed.
func awaitStarts(ctx context.Context, nodes []*Node) error {
	done := make(chan *Node, len(nodes))
	for _, n := range nodes {
		started := n.run.started
		go func() {
			<-started
			done <- n
		}()
	}
	for range nodes {
		select {
		case n := <-done:
			if r := n.run; r.err != nil {
				r.abort()
				n.run = nil
				return fmt.Errorf("starting node %d: %w", n.id, r.err)
			}
		case <-ctx.Done():
			return fmt.Errorf("the nodes have not started after %v", timeout)
		}
	}
	return nil
}

// end aborts a start that is in progress, or stops the node with the given function.
func (n *Node) end(stop func(*broker.Broker) error) error {
	r := n.run
	if r == nil {
		return nil
	}
	n.run = nil
	r.abort()
	<-r.started
	err := r.err
	if err == nil {
		err = stop(r.broker)
	}
	if err = without(err, context.Canceled); err != nil {
		return fmt.Errorf("node %d: %w", n.id, err)
	}
	return nil
}

func kill(b *broker.Broker) error { return b.Kill() }

func (n *Node) shutdown(b *broker.Broker) error {
	hurry := !n.cluster.hasMajority()
	limit := timeout
	if hurry {
		limit = minorityStopTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err := b.Shutdown(ctx)
	if hurry {
		return without(err, context.DeadlineExceeded)
	}
	return err
}

// without removes an expected error from a tree of joined errors, and keeps the others.
func without(err, expected error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		errs := slices.Clone(joined.Unwrap())
		for i := range errs {
			errs[i] = without(errs[i], expected)
		}
		return errors.Join(errs...)
	}
	if errors.Is(err, expected) {
		return nil
	}
	return err
}
