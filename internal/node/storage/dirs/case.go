package dirs

import (
	"fmt"
	"path/filepath"
	"strings"

	"weir/internal/common/base/platform"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
)

// checkCaseCollision refuses a log that would share its folder with another one, because the file system ignores case as
// that of macOS does by default. Linux builds skip it: it looks at every log.
func (s *Set) checkCaseCollision(candidates []*Dir, p checkpoint.TopicPartition) error {
	if !platform.Portable {
		return nil
	}
	other, found := s.findCaseVariant(p)
	if !found {
		return nil
	}
	for _, d := range candidates {
		ignoresCase, err := vfs.Exists(s.o.FS, filepath.Join(d.Path, strings.ToUpper(checkpoint.MetaFile)))
		if err != nil {
			return err
		}
		if ignoresCase {
			return fmt.Errorf("partition %s would share a folder with %s: the file system of %s ignores case", p, other, d.Path)
		}
	}
	return nil
}

func (s *Set) findCaseVariant(p checkpoint.TopicPartition) (checkpoint.TopicPartition, bool) {
	collides := func(q checkpoint.TopicPartition) bool {
		return q.Partition == p.Partition && q.Topic != p.Topic && strings.EqualFold(q.Topic, p.Topic)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for q := range s.current {
		if collides(q) {
			return q, true
		}
	}
	for q := range s.creating {
		if collides(q.p) {
			return q.p, true
		}
	}
	return p, false
}
