package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin"
)

// SchemaWork is the changes of the registry, in their order. The steps of one list do not depend on each other.
type SchemaWork struct {
	Unlock      []ModeChange
	Configure   []Subject // with only the level and the policy that change
	StartImport []ModeChange
	Import      [][]Registration // before the others, which could take their ids
	EndImport   []ModeChange
	Register    [][]Registration
	SetModes    []ModeChange
}

// ModeChange sets a mode, or removes it if Mode is empty.
type ModeChange struct {
	At      Position
	Subject registry.Subject
	Mode    registry.Mode
}

// Registration adds a version. It has an id only if it is imported.
type Registration struct {
	At Position
	registry.Version
}

// subjectPlanner tries each change on a copy of the registry, so that later ones are judged after earlier ones.
type subjectPlanner struct {
	*Plan
	subjects      map[string]Subject
	formats       registry.Formats
	before, state *registry.State

	numbers    map[registry.Subject][]int32 // of the declared versions that were planned; 0 after a conflict
	isPlanning map[registry.Subject]bool
	added      map[versionKey]addition
}

type versionKey struct {
	subject registry.Subject
	number  int32
}

type addition struct {
	round    int // it follows the versions of earlier rounds
	isImport bool
}

func (p *Plan) planSubjects(spec *Spec, state *State) {
	s := subjectPlanner{
		Plan: p, subjects: spec.Subjects, formats: state.Formats, before: state.Registry, state: state.Registry,
		numbers: map[registry.Subject][]int32{}, isPlanning: map[registry.Subject]bool{},
		added: map[versionKey]addition{},
	}
	for _, plan := range []func(Subject){s.endLeftImport, s.planConfig, s.planImports, s.planVersions, s.planMode} {
		for _, name := range sortKeys(spec.Subjects) {
			plan(spec.Subjects[name])
		}
	}
}

// record applies the records of a change to the copy, or notes why the registry would refuse it.
func (s *subjectPlanner) record(at Position, subject registry.Subject, records []registry.Record, err error) bool {
	if err == nil {
		var skipped []error
		s.state, skipped = s.state.Apply(records)
		err = errors.Join(skipped...)
	}
	if err != nil {
		s.refusef(at, "%s: %v", DescribeSubject(subject), err)
	}
	return err == nil
}

func (s *subjectPlanner) show(action Action, subject registry.Subject, detail string, risks ...admin.Risk) {
	if subject.Name == "" {
		s.addChange(action, KindRegistry, cmp.Or(subject.String(), "defaults"), detail, risks...)
	} else {
		s.addChange(action, KindSubject, subject.String(), detail, risks...)
	}
}

// getOwnMode returns "" for a subject that inherits its mode.
func getOwnMode(state *registry.State, subject registry.Subject) registry.Mode {
	mode, err := state.OwnMode(subject)
	if err != nil {
		return ""
	}
	return mode
}

// endLeftImport completes a run that was interrupted while it imported.
func (s *subjectPlanner) endLeftImport(want Subject) {
	if want.Mode != "" || !want.HasIDs() || getOwnMode(s.state, want.Name) != registry.Import {
		return
	}
	_, records, err := s.state.DeleteMode(want.Name)
	if s.record(want.At, want.Name, records, err) {
		s.show(Update, want.Name, describeUpdate("mode", registry.Import, "default"))
		s.Schemas.Unlock = append(s.Schemas.Unlock, ModeChange{At: want.At, Subject: want.Name})
	}
}

// unlock lifts the modes that keep a subject from changing. It lifts only those that the files declare, so that the
// next run restores them if this one is interrupted.
func (s *subjectPlanner) unlock(at Position, subject registry.Subject, acceptsImport bool) bool {
	for {
		mode, holder := s.state.Mode(subject), subject
		if mode == registry.ReadWrite || mode == registry.Import && acceptsImport {
			return true
		}
		if getOwnMode(s.state, subject) == "" || s.state.Mode(subject.Scope()) == registry.ReadOnlyOverride {
			holder = subject.Scope()
		}
		declared := s.subjects[holder.String()]
		if declared.Mode == "" {
			s.refusef(at, "%s cannot change while %s is in mode %s; give a mode to end that, or %[3]s to lift it "+
				"only for this change", DescribeSubject(subject), describeHolder(subject, holder), mode)
			return false
		}
		records, err := s.state.SetMode(holder, registry.ReadWrite, false)
		if !s.record(declared.At, holder, records, err) {
			return false
		}
		s.Schemas.Unlock = append(s.Schemas.Unlock, ModeChange{declared.At, holder, registry.ReadWrite})
		if declared.Mode != registry.ReadWrite {
			detail := fmt.Sprintf("mode %s is lifted meanwhile", mode)
			s.show(Update, holder, detail, judgeMode(mode, registry.ReadWrite)...)
		}
	}
}

func describeHolder(subject, holder registry.Subject) string {
	if holder == subject {
		return "it"
	}
	return DescribeSubject(holder)
}

func judgeMode(old, mode registry.Mode) []admin.Risk {
	isReadOnly := func(m registry.Mode) bool { return m == registry.ReadOnly || m == registry.ReadOnlyOverride }
	switch {
	case mode == registry.Import && old != mode:
		const text = "In mode IMPORT, applications cannot register new schemas."
		return []admin.Risk{{Kind: admin.RiskStopsWrites, Text: text}}
	case isReadOnly(old) && !isReadOnly(mode):
		const text = "Without that mode, others can add and delete versions as far as their rights allow."
		return []admin.Risk{{Kind: admin.RiskEndsProtection, Text: text}}
	}
	return nil
}

// describeSetting marks a value that was inherited. The declared one is stored even if it is equal.
func describeSetting[T ~string](key string, old T, isOwn bool, value T) string {
	if !isOwn {
		old += " (default)"
	}
	return describeUpdate(key, old, value)
}

func (s *subjectPlanner) planConfig(want Subject) {
	old := s.before.Config(want.Name)
	oldPolicy := registry.Policy(strings.ToUpper(string(cmp.Or(old.Policy, registry.Strict))))
	own, err := s.before.OwnConfig(want.Name)
	isOwn := err == nil
	if isOwn && want.Level == old.Level {
		want.Level = ""
	}
	if own.Policy != "" && want.Policy == oldPolicy {
		want.Policy = ""
	}
	if want.Level == "" && want.Policy == "" {
		return
	}
	if isUnlocked := s.unlock(want.At, want.Name, true); !isUnlocked {
		return
	}
	records, err := s.state.SetConfig(want.Name, registry.Config{Level: want.Level, Policy: want.Policy})
	if !s.record(want.At, want.Name, records, err) {
		return
	}
	if want.Level != "" {
		detail := describeSetting("compatibility", old.Level, isOwn, want.Level)
		s.show(Update, want.Name, detail, s.judgeChecks(want.Name, !includesChecks(want.Level, old.Level))...)
	}
	if want.Policy != "" {
		detail := describeSetting("compatibilityPolicy", oldPolicy, own.Policy != "", want.Policy)
		isLooser := want.Policy == registry.Lenient && oldPolicy != want.Policy
		s.show(Update, want.Name, detail, s.judgeChecks(want.Name, isLooser)...)
	}
	s.Schemas.Configure = append(s.Schemas.Configure, want)
}

// includesChecks reports whether a level refuses all that another does.
func includesChecks(level, other registry.Level) bool {
	direction, isTransitive := strings.CutSuffix(string(level), "_TRANSITIVE")
	otherDirection, otherIsTransitive := strings.CutSuffix(string(other), "_TRANSITIVE")
	coversDirection := direction == otherDirection || direction == string(registry.Full)
	return other == registry.None || coversDirection && (isTransitive || !otherIsTransitive)
}

// judgeChecks sees no risk where there is no schema to break with.
func (s *subjectPlanner) judgeChecks(subject registry.Subject, isLooser bool) []admin.Risk {
	hasVersions := s.before.IsLive(subject) || subject.Name == "" && s.before.Stats().Versions > 0
	if !isLooser || !hasVersions {
		return nil
	}
	const text = "The registry will accept versions that it refuses now, and that can break consumers."
	return []admin.Risk{{Kind: admin.RiskEndsProtection, Text: text}}
}

func (s *subjectPlanner) planMode(want Subject) {
	current := getOwnMode(s.state, want.Name)
	hasImport := func(number int32) bool { return s.added[versionKey{want.Name, number}].isImport }
	if slices.ContainsFunc(s.numbers[want.Name], hasImport) {
		s.Schemas.StartImport = append(s.Schemas.StartImport, ModeChange{want.At, want.Name, registry.Import})
		s.Schemas.EndImport = append(s.Schemas.EndImport, ModeChange{want.At, want.Name, current})
	}
	if want.Mode == "" {
		return
	}
	if current != want.Mode {
		s.Schemas.SetModes = append(s.Schemas.SetModes, ModeChange{want.At, want.Name, want.Mode})
	}
	old := s.before.Mode(want.Name)
	if own := getOwnMode(s.before, want.Name); own != want.Mode {
		s.show(Update, want.Name, describeSetting("mode", old, own != "", want.Mode), judgeMode(old, want.Mode)...)
	}
}
