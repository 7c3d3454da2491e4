package registry

import (
	"iter"
	"slices"
	"strings"

	"weir/internal/common/base/sorted"
)

// Latest stands for the highest version of a subject.
const Latest int32 = -1

// State is what a prefix of the topic means. It is immutable, and its zero value is empty.
type State struct {
	versions  index // by subject and version
	byID      index // by context and id
	byGUID    index // by GUID, and also by digest if that differs
	referrers index // by the subject and version that they refer to

	live     sorted.Map[string, int] // how many versions of each subject are not deleted
	ids      sorted.Map[string, contextIDs]
	usedIDs  int32                    // ids up to this one may be in records that the topic has lost
	lastGap  int64                    // the time of the last Gap whose ids were skipped
	declared sorted.Map[string, bool] // contexts with a CONTEXT record
	configs  sorted.Map[string, Config]
	modes    sorted.Map[string, Mode]

	spellings sorted.Map[string, []string] // by standard key; to save memory, without the versions that have no other
	orphans   sorted.Map[string, key]      // by standard key: deleted, but not in every spelling
	cleared   bool                         // the topic has a CLEAR_SUBJECT record
	misplaced sorted.Map[string, int]      // by context and id: records that count as unreadable for their seq
	stats     Stats
}

type contextIDs struct {
	highest int32 // ever seen
	saved   int32 // in the NOOP record
}

// Stats counts what a State holds.
type Stats struct {
	Subjects   int // with a version that is not deleted
	Versions   int // that are not deleted
	Schemas    int // ids that can be read
	Unreadable int // records
}

// Stats returns the counts in constant time.
func (s *State) Stats() Stats {
	stats := s.stats
	stats.Subjects = s.live.Len()
	return stats
}

// HighestID returns the highest id that a context has ever had.
func (s *State) HighestID(context string) int32 {
	ids, _ := s.ids.Get(context)
	return ids.highest
}

// history returns the versions of a subject in ascending order, in a new slice.
func (s *State) history(subject Subject, withDeleted bool) []*Version {
	var versions []*Version
	for v := range s.versions.named(subject.String()) {
		if withDeleted || !v.Deleted {
			versions = append(versions, v)
		}
	}
	return versions
}

// Versions returns the versions of a subject in ascending order, or an error if it has none.
func (s *State) Versions(subject Subject, withDeleted bool) ([]*Version, error) {
	versions := s.history(subject, withDeleted)
	if len(versions) == 0 {
		return nil, Errorf(SubjectNotFound, "Subject '%s' not found.", subject)
	}
	return versions, nil
}

// Version returns one version of a subject. The number may be Latest.
func (s *State) Version(subject Subject, number int32, withDeleted bool) (*Version, error) {
	if v := s.versions.first(subject.String(), number); v != nil && (withDeleted || !v.Deleted) {
		return v, nil
	}
	versions, err := s.Versions(subject, withDeleted)
	if err != nil {
		return nil, err
	}
	if number != Latest {
		return nil, Errorf(VersionNotFound, "Version %d not found.", number)
	}
	return versions[len(versions)-1], nil
}

// IsLive reports whether a subject has a version that is not deleted.
func (s *State) IsLive(subject Subject) bool {
	_, ok := s.live.Get(subject.String())
	return ok
}

// WithPrefix yields the versions of the subjects that begin with a prefix, in the order of subjects and numbers.
// Like the other iterators, it includes those that are soft-deleted.
func (s *State) WithPrefix(prefix Subject) iter.Seq[*Version] {
	start := prefix.String()
	name, anyContext := strings.CutPrefix(prefix.Name, AnyContext)
	if anyContext {
		start = ""
	}
	return func(yield func(*Version) bool) {
		for v := range s.versions.scan(start, 0, func(p place) bool { return strings.HasPrefix(p.name, start) }) {
			if (anyContext || v.Subject.Context == prefix.Context) && strings.HasPrefix(v.Subject.Name, name) && !yield(v) {
				return
			}
		}
	}
}

// WithID yields the versions that have an id.
func (s *State) WithID(context string, id int32) iter.Seq[*Version] { return s.byID.at(context, id) }

// VersionWithID returns the first version of a subject that has an id, or nil.
func (s *State) VersionWithID(subject Subject, id int32) *Version {
	for e := range sorted.From(s.byID.entries, entry{idPlace, &Version{Subject: subject, ID: id}}) {
		if e.version.ID == id && e.version.Subject == subject {
			return e.version
		}
		break
	}
	return nil
}

// LiveVersionWithID is VersionWithID without the versions that are soft-deleted.
func (s *State) LiveVersionWithID(subject Subject, id int32) *Version {
	for e := range sorted.From(s.byID.entries, entry{idPlace, &Version{Subject: subject, ID: id}}) {
		if e.version.ID != id || e.version.Subject != subject {
			break
		}
		if !e.version.Deleted {
			return e.version
		}
	}
	return nil
}

// WithRawGUID is WithGUID for the 16 bytes that a record holds.
func (s *State) WithRawGUID(guid [16]byte) iter.Seq[*Version] { return s.WithGUID(formatGUID(guid[:])) }

// WithGUID yields the versions of all contexts that have a GUID.
func (s *State) WithGUID(guid string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		for v := range s.byGUID.named(guid) {
			if (v.GUID == guid || v.digestIsGUID) && !yield(v) {
				return
			}
		}
	}
}

// Referrers yields the versions that refer directly to v.
func (s *State) Referrers(v *Version) iter.Seq[*Version] {
	return s.referrers.at(v.Subject.String(), v.Number)
}

// Contexts returns the contexts in ascending order, so the default one is first.
func (s *State) Contexts() []string {
	contexts := append(sorted.Keys(s.declared), "")
	for context := range sorted.All(s.ids) {
		if s.hasSchemas(context) {
			contexts = append(contexts, context)
		}
	}
	slices.Sort(contexts)
	return slices.Compact(contexts)
}

func (s *State) hasSchemas(context string) bool {
	for range s.byID.named(context) {
		return true
	}
	return false
}

// within returns the versions of a subject, or of a whole context.
func (s *State) within(scope Subject) []*Version {
	if scope.Name == "" {
		return slices.Collect(s.byID.named(scope.Context))
	}
	return s.history(scope, true)
}
