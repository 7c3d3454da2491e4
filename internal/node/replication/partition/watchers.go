package partition

import "slices"

// maxSearchedWatchers is how many watchers are found by a search. Most replicas have few, and need no map.
const maxSearchedWatchers = 32

// watcherSet adds and removes a watcher in constant time. Unlike a map, it has a repeatable order.
type watcherSet struct {
	all     []Watcher
	indexes map[Watcher]int // into all; nil until there are many
}

// find returns the index of w, or -1.
func (s *watcherSet) find(w Watcher) int {
	if s.indexes == nil {
		return slices.Index(s.all, w)
	}
	if i, ok := s.indexes[w]; ok {
		return i
	}
	return -1
}

func (s *watcherSet) add(w Watcher) {
	if s.find(w) >= 0 {
		return
	}
	s.all = append(s.all, w)
	if s.indexes != nil {
		s.indexes[w] = len(s.all) - 1
	} else if len(s.all) > maxSearchedWatchers {
		s.indexes = make(map[Watcher]int, len(s.all))
		for i, each := range s.all {
			s.indexes[each] = i
		}
	}
}

func (s *watcherSet) remove(w Watcher) {
	i, last := s.find(w), len(s.all)-1
	if i < 0 {
		return
	}
	if s.indexes != nil {
		s.indexes[s.all[last]] = i
		delete(s.indexes, w)
	}
	s.all[i] = s.all[last]
	s.all[last] = nil
	s.all = s.all[:last]
}
