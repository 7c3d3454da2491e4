package manifest

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin"
)

func (s *subjectPlanner) planImports(want Subject) {
	s.advance(want, func() bool { return want.Versions[len(s.numbers[want.Name])].ID == 0 })
}

func (s *subjectPlanner) planVersions(want Subject) {
	s.advance(want, func() bool { return false })
	numbers := s.numbers[want.Name]
	latest, err := s.state.Version(want.Name, registry.Latest, false)
	switch {
	case want.Name.Name == "", slices.Contains(numbers, 0):
	case err != nil:
		s.warnf("%s", want.At.Sprintf("subject %s has no versions", want.Name))
	case len(numbers) > 0 && numbers[len(numbers)-1] != latest.Number:
		const format = "the files end with version %d of subject %s, but its latest is version %d, which stays"
		s.warnf("%s", want.At.Sprintf(format, numbers[len(numbers)-1], want.Name, latest.Number))
	}
}

// advance plans the next versions of a subject until isEnough. A circle of references ends it at once.
func (s *subjectPlanner) advance(want Subject, isEnough func() bool) {
	if s.isPlanning[want.Name] {
		return
	}
	s.isPlanning[want.Name] = true
	defer delete(s.isPlanning, want.Name)
	for len(s.numbers[want.Name]) < len(want.Versions) && !isEnough() {
		number := s.planVersion(want.Name, want.Versions[len(s.numbers[want.Name])])
		s.numbers[want.Name] = append(s.numbers[want.Name], number)
	}
}

// resolveReference plans the version that a reference names, and returns its number in the registry, or 0.
func (s *subjectPlanner) resolveReference(at Position, subject registry.Subject, r registry.Reference) int32 {
	target := s.subjects[subject.String()]
	index := len(target.Versions) - 1
	if r.Version > 0 {
		index = slices.IndexFunc(target.Versions, func(v Version) bool { return v.label == r.Version })
	}
	switch {
	case index < 0 && r.Version == 0:
		s.refusef(at, "the reference %q needs a version, because the files declare none of subject %s", r.Name, subject)
		return 0
	case index < 0:
		s.advance(target, func() bool {
			_, err := s.state.Version(subject, r.Version, true)
			return err == nil
		})
		return r.Version
	}
	isPlanned := func() bool { return len(s.numbers[subject]) > index }
	s.advance(target, isPlanned)
	if !isPlanned() {
		s.refusef(at, "the reference %q leads back to this version", r.Name)
		return 0
	}
	return s.numbers[subject][index]
}

// planVersion returns the number that a version has or will get, or 0 after a conflict.
func (s *subjectPlanner) planVersion(subject registry.Subject, want Version) int32 {
	if target := s.state.ResolveAlias(subject); target != subject {
		s.refusef(want.At, "subject %s is an alias; declare its versions under %s", subject, target)
		return 0
	}
	var needed []versionKey
	if numbers := s.numbers[subject]; len(numbers) > 0 {
		needed = append(needed, versionKey{subject, slices.Max(numbers)})
	}
	want.References = slices.Clone(want.References)
	for i, r := range want.References {
		target := registry.ParseSubjectIn(subject.Context, r.Subject)
		number := s.resolveReference(want.At, target, r)
		if number == 0 {
			return 0
		}
		want.References[i].Version = number
		needed = append(needed, versionKey{target, number})
	}
	request := registry.Request{
		Subject: subject, Definition: want.Definition, ID: want.ID, Version: want.Number,
		Access: registry.AllowAll, Formats: s.formats,
	}
	v, records, err := s.tryRegistration(request)
	switch {
	case err == nil && len(records) == 0:
		return v.Number
	case err != nil && want.ID+want.Number != 0:
		err = fmt.Errorf("%w; a changed schema needs a new entry without version and id, "+
			"and --new-ids lets the registry choose them all", err)
	case err == nil:
		if isUnlocked := s.unlock(want.At, subject, want.ID > 0); !isUnlocked {
			return 0
		}
	}
	risks := s.judgeImport(request)
	if !s.record(want.At, subject, records, err) {
		return 0
	}
	s.schedule(want, v, needed, risks)
	return v.Number
}

// tryRegistration registers in the mode that the subject will have for that, and changes nothing.
func (s *subjectPlanner) tryRegistration(r registry.Request) (*registry.Version, []registry.Record, error) {
	mode := registry.ReadWrite
	if r.ID > 0 {
		mode = registry.Import
	}
	return s.state.WithMode(r.Subject, mode).Register(r)
}

// judgeImport makes the checks that mode IMPORT skips. A new subject's history may have had other levels.
func (s *subjectPlanner) judgeImport(r registry.Request) []admin.Risk {
	if r.ID == 0 {
		return nil
	}
	_, err := s.state.Parse(&registry.Version{Subject: r.Subject, Definition: r.Definition}, s.formats)
	var reasons []string
	if err == nil && s.before.IsLive(r.Subject) {
		reasons, err = s.state.Test(r, 0)
	}
	if err != nil {
		reasons = []string{err.Error()}
	}
	if len(reasons) == 0 {
		return nil
	}
	text := fmt.Sprintf("Without its id, it would be refused: %s.", strings.Join(reasons, "; "))
	return []admin.Risk{{Kind: admin.RiskEndsProtection, Text: text}}
}

// schedule puts a new version into the first round after those that it needs.
func (s *subjectPlanner) schedule(want Version, v *registry.Version, needed []versionKey, risks []admin.Risk) {
	a := addition{isImport: want.ID > 0}
	for _, key := range needed {
		other, isNew := s.added[key]
		switch {
		case !isNew:
		case other.isImport == a.isImport:
			a.round = max(a.round, other.round+1)
		case a.isImport:
			const format = "this version has an id, so version %d of subject %s needs one too"
			s.refusef(want.At, format, key.number, key.subject)
		}
	}
	s.added[versionKey{v.Subject, v.Number}] = a
	rounds, detail := &s.Schemas.Register, fmt.Sprintf("version %d", v.Number)
	if a.isImport {
		rounds, detail = &s.Schemas.Import, fmt.Sprintf("%s with id %d", detail, v.ID)
	}
	if a.round == len(*rounds) {
		*rounds = append(*rounds, nil)
	}
	sent := registry.Version{Subject: v.Subject, Number: v.Number, ID: want.ID, Definition: want.Definition}
	(*rounds)[a.round] = append((*rounds)[a.round], Registration{want.At, sent})
	if want.File != "" {
		detail += " from " + want.File
	}
	s.show(Add, v.Subject, detail, risks...)
}
