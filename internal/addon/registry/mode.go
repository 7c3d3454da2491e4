package registry

import (
	"cmp"
	"slices"

	"weir/internal/common/base/sorted"
)

// Mode says which writes a subject accepts.
type Mode string

// The modes.
const (
	ReadWrite        Mode = "READWRITE"
	ReadOnly         Mode = "READONLY"
	ReadOnlyOverride Mode = "READONLY_OVERRIDE" // of a context: it wins over the modes of its subjects
	Import           Mode = "IMPORT"            // the caller chooses ids and versions, and compatibility is not checked
)

// Modes returns all modes.
func Modes() []Mode { return []Mode{ReadWrite, ReadOnly, ReadOnlyOverride, Import} }

// Mode returns the mode that is in force for a subject or a context.
func (s *State) Mode(subject Subject) Mode {
	var mode Mode
	for _, source := range lineage(subject) {
		if stored, _ := s.modes.Get(source.String()); mode == "" || stored == ReadOnlyOverride {
			mode = stored
		}
	}
	return cmp.Or(mode, ReadWrite)
}

// OwnMode is Mode, but returns an error for a subject that has none of its own.
func (s *State) OwnMode(subject Subject) (Mode, error) {
	if _, ok := s.modes.Get(subject.String()); !ok && subject.Name != "" {
		return "", Errorf(ModeNotFound, "Subject '%s' has no mode of its own", subject)
	}
	return s.Mode(subject), nil
}

// Importing returns the subjects and contexts whose own mode is Import.
func (s *State) Importing() []Subject {
	var subjects []Subject
	for name, mode := range sorted.All(s.modes) {
		if mode == Import {
			subjects = append(subjects, ParseSubject(name))
		}
	}
	return subjects
}

// checkWritable also refuses under a mode that only another registry knows.
func (s *State) checkWritable(subject Subject) error {
	switch mode := s.Mode(subject); {
	case mode == ReadWrite || mode == Import:
		return nil
	case subject == Subject{}:
		return Errorf(NotPermitted, "The registry is in mode %s", mode)
	default:
		return Errorf(NotPermitted, "Subject '%s' is in mode %s", subject, mode)
	}
}

// SetMode returns the records that set the mode of a subject or a context. Without force, only an empty one enters Import.
func (s *State) SetMode(subject Subject, mode Mode, force bool) ([]Record, error) {
	if !slices.Contains(Modes(), mode) {
		return nil, Errorf(InvalidMode, "Invalid mode %.50q; use one of %v", mode, Modes())
	}
	if err := subject.Validate(); err != nil {
		return nil, err
	}
	if mode == Import && !force && s.Mode(subject) != Import {
		live := slices.ContainsFunc(s.within(subject), func(v *Version) bool { return !v.Deleted })
		if live || subject.Context == globalContext && s.live.Len() > 0 {
			return nil, Errorf(NotPermitted, "Cannot enter mode IMPORT while schemas exist; add force=true to do so anyway")
		}
	}
	return []Record{newRecord(keyMode, subject, modeValue{mode})}, nil
}

// DeleteMode returns the mode of a subject or a context, and the records that remove it.
func (s *State) DeleteMode(subject Subject) (Mode, []Record, error) {
	mode, err := s.OwnMode(subject)
	if err != nil {
		return "", nil, Errorf(SubjectNotFound, "%v", err)
	}
	return mode, s.tombstones(key{kind: keyMode, subject: subject}), nil
}
