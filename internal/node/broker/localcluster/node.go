package localcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/broker"
	"weir/internal/node/metadata/format"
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
	scramAddr      string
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

// Addr returns the host:port for clients.
func (n *Node) Addr() string { return n.clientAddr }

// SCRAMAddr returns the host:port for clients that log in, or "" without Options.SCRAM.
func (n *Node) SCRAMAddr() string { return n.scramAddr }

// RegistryURL returns the URL of the node's schema registry, or "" if it has none.
func (n *Node) RegistryURL() string { return n.registryURL }

// Stop shuts the node down gracefully, if it is running.
func (n *Node) Stop() error { return n.end(n.shutdown) }

// Kill ends the node as kill -9 would, if it is running.
func (n *Node) Kill() error { return n.end((*broker.Broker).Kill) }

// Restart stops the node and starts it again. If that makes a majority, it waits until all its nodes serve clients.
func (n *Node) Restart() error {
	if err := n.Stop(); err != nil {
		return err
	}
	n.launch()
	if !n.cluster.hasMajority() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return n.cluster.awaitNodes(ctx)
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
	handler := slog.NewTextHandler(n.cluster.options.Log(n.id), &slog.HandlerOptions{Level: loggers.Everything})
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
			Version:     n.cluster.options.Version,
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
