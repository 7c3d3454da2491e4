// Package zktest is an in-memory zookeeper.Backend for tests of the listener and of its clients.
package zktest

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
)

// Tree is a backend that accepts every valid write. All connections share it as their session.
type Tree struct {
	mu      sync.Mutex
	current *snapshot
	changed chan struct{}
}

// New returns a tree that has only its root.
func New() *Tree {
	return &Tree{current: &snapshot{nodes: map[string]node{"/": {}}}, changed: make(chan struct{})}
}

// Put sets the data of a node, and creates it and its parents if they are missing.
func (t *Tree) Put(name, data string) {
	_ = t.update(func(s *snapshot) error { // cannot fail
		s.put(name, []byte(data))
		return nil
	})
}

// Open implements zookeeper.Backend.
func (t *Tree) Open(zookeeper.Client) zookeeper.Session { return t }

// Changed implements zookeeper.Backend.
func (t *Tree) Changed() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// Snapshot implements zookeeper.Session.
func (t *Tree) Snapshot() zookeeper.Snapshot {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current
}

// Sync implements zookeeper.Session. The tree is always current.
func (t *Tree) Sync(ctx context.Context) error { return ctx.Err() }

// Close implements zookeeper.Session. A session holds nothing.
func (t *Tree) Close() {}

// Write implements zookeeper.Session.
func (t *Tree) Write(_ context.Context, writes []jute.Write) ([]jute.Result, error) {
	var results []jute.Result
	err := t.update(func(s *snapshot) error {
		for i, w := range writes {
			if w.Sequential {
				w.Path += fmt.Sprintf("%010d", s.nodes[path.Dir(w.Path)].stat.Cversion)
			}
			if code := s.apply(w); code != jute.OK {
				return &zookeeper.WriteError{Index: i, Err: code}
			}
			results = append(results, jute.Result{Path: w.Path, Stat: s.nodes[w.Path].stat})
		}
		return nil
	})
	return results, err
}

func (t *Tree) update(change func(*snapshot) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := &snapshot{zxid: t.current.zxid + 1, nodes: maps.Clone(t.current.nodes)}
	if err := change(next); err != nil {
		return err
	}
	close(t.changed)
	t.current, t.changed = next, make(chan struct{})
	return nil
}

type node struct {
	stat jute.Stat
	data []byte
}

type snapshot struct {
	zxid  int64
	nodes map[string]node
}

func (s *snapshot) Zxid() int64 { return s.zxid }

func (s *snapshot) Stat(name string) (jute.Stat, bool) {
	n, ok := s.nodes[name]
	return n.stat, ok
}

func (s *snapshot) Data(name string) []byte { return s.nodes[name].data }

func (s *snapshot) Children(name string) []string {
	var children []string
	for other := range s.nodes {
		if other != "/" && path.Dir(other) == name {
			children = append(children, path.Base(other))
		}
	}
	slices.Sort(children)
	return children
}

func (s *snapshot) apply(w jute.Write) jute.Code {
	n, exists := s.nodes[w.Path]
	_, parentExists := s.nodes[path.Dir(w.Path)]
	switch {
	case w.IsCreate() && exists:
		return jute.ErrNodeExists
	case !parentExists, !w.IsCreate() && !exists:
		return jute.ErrNoNode
	case w.Version != jute.AnyVersion && w.Version != n.stat.Version:
		return jute.ErrBadVersion
	case w.Op == jute.OpDelete && len(s.Children(w.Path)) > 0:
		return jute.ErrNotEmpty
	case w.Op == jute.OpDelete:
		delete(s.nodes, w.Path)
		s.touchParent(w.Path)
	case w.Op != jute.OpCheck:
		s.put(w.Path, w.Data)
	}
	return jute.OK
}

func (s *snapshot) put(name string, data []byte) {
	n, exists := s.nodes[name]
	if exists {
		n.stat.Version++
	} else {
		if _, ok := s.nodes[path.Dir(name)]; !ok {
			s.put(path.Dir(name), nil)
		}
		n.stat.Czxid, n.stat.Pzxid = s.zxid, s.zxid
		s.touchParent(name)
	}
	n.stat.Mzxid, n.data = s.zxid, data
	s.nodes[name] = n
}

func (s *snapshot) touchParent(name string) {
	parent := s.nodes[path.Dir(name)]
	parent.stat.Pzxid = s.zxid
	parent.stat.Cversion++
	s.nodes[path.Dir(name)] = parent
}
