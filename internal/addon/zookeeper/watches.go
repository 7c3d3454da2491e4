package zookeeper

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/common/base/limit"
)

// watchOverheadBytes approximates the memory of a watch besides its path.
const watchOverheadBytes = 128

// watch is set on a node's existence and either its data or its children.
type watch struct {
	path     string
	children bool
}

func (w watch) bytes() int { return len(w.path) + watchOverheadBytes }

// nodeVersion is what a watch has seen of its node.
type nodeVersion struct {
	exists   bool
	created  int64
	modified int64
}

func (w watch) version(s Snapshot) nodeVersion {
	stat, ok := s.Stat(w.path)
	switch {
	case !ok:
		return nodeVersion{}
	case w.children:
		return nodeVersion{exists: true, created: stat.Czxid, modified: stat.Pzxid}
	}
	return nodeVersion{exists: true, created: stat.Czxid, modified: stat.Mzxid}
}

// event describes a change. A node that was deleted and created again between two snapshots counts as changed.
func (w watch) event(existed, exists bool) jute.Event {
	e := jute.Event{Type: jute.NodeDataChanged, Path: w.path}
	switch {
	case !exists:
		e.Type = jute.NodeDeleted
	case !existed:
		e.Type = jute.NodeCreated
	case w.children:
		e.Type = jute.NodeChildrenChanged
	}
	return e
}

// watchSet holds the watches of one connection.
type watchSet struct {
	seen   map[watch]nodeVersion
	bytes  int
	limit  int
	total  *limit.Limit
	client string // under which total counts
}

func (ws *watchSet) add(w watch, s Snapshot) error {
	if _, ok := ws.seen[w]; ok {
		return nil
	}
	if ws.bytes+w.bytes() > ws.limit {
		return fmt.Errorf("the connection has %d watches, and they may take %d bytes", len(ws.seen), ws.limit)
	}
	if !ws.total.TryAcquire(ws.client, int64(w.bytes())) {
		return fmt.Errorf("the watches of all connections may take %d bytes", ws.total.Status().Max)
	}
	ws.bytes += w.bytes()
	ws.seen[w] = w.version(s)
	return nil
}

func (ws *watchSet) remove(w watch) {
	delete(ws.seen, w)
	ws.bytes -= w.bytes()
	ws.total.Release(ws.client, int64(w.bytes()))
}

func (ws *watchSet) clear() {
	for w := range ws.seen {
		ws.remove(w)
	}
}

// find returns the watches of that type on path.
func (ws *watchSet) find(path string, kind jute.WatchType) []watch {
	var found []watch
	for w, own := range map[watch]jute.WatchType{{path: path}: jute.WatchData, {path: path, children: true}: jute.WatchChildren} {
		if _, ok := ws.seen[w]; ok && (kind == own || kind == jute.WatchAny) {
			found = append(found, w)
		}
	}
	return found
}

// fire removes the watches whose nodes differ in s, and passes their events to emit.
func (ws *watchSet) fire(s Snapshot, emit func(jute.Event) error) error {
	fired := map[watch]jute.Event{}
	for w, before := range ws.seen {
		if now := w.version(s); now != before {
			fired[w] = w.event(before.exists, now.exists)
		}
	}
	return ws.emitAll(fired, emit)
}

// restore sets the watches that a client had before it reconnected, and fires those whose nodes changed meanwhile.
func (ws *watchSet) restore(old jute.Watches, s Snapshot, emit func(jute.Event) error) error {
	fired := map[watch]jute.Event{}
	for _, list := range []struct {
		paths    []string
		children bool
		existed  bool
	}{{old.Data, false, true}, {old.Missing, false, false}, {old.Children, true, true}} {
		for _, path := range list.paths {
			if !jute.ValidPath(path) {
				return fmt.Errorf("a watch has the invalid path %.200q", path)
			}
			w := watch{path: path, children: list.children}
			if err := ws.add(w, s); err != nil {
				return err
			}
			if now := ws.seen[w]; now.exists != list.existed || now.exists && max(now.created, now.modified) > old.Zxid {
				fired[w] = w.event(list.existed, now.exists)
			}
		}
	}
	return ws.emitAll(fired, emit)
}

// emitAll emits each event once: one deletion fires both watches of a node in the client.
// It removes the watches last, so that their events stay charged to the budget while a slow client reads them.
func (ws *watchSet) emitAll(fired map[watch]jute.Event, emit func(jute.Event) error) error {
	defer func() {
		for w := range fired {
			ws.remove(w)
		}
	}()
	events := slices.Collect(maps.Values(fired))
	slices.SortFunc(events, func(a, b jute.Event) int { return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Path, b.Path)) })
	for _, e := range slices.Compact(events) {
		if err := emit(e); err != nil {
			return err
		}
	}
	return nil
}
