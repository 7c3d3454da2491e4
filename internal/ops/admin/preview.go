package admin

import (
	"fmt"
	"slices"
)

// Preview is what an operation says before it changes anything. Commands and the console show all of it.
type Preview struct {
	Risks []Risk
	Notes []string // whole sentences that need no consent
}

// Warnf adds a risk.
func (p *Preview) Warnf(kind RiskKind, format string, args ...any) {
	p.Risks = append(p.Risks, Risk{kind, fmt.Sprintf(format, args...)})
}

// Notef adds a note.
func (p *Preview) Notef(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// Merge adds what another preview says, unless this one says it already.
func (p *Preview) Merge(other Preview) {
	p.Risks = appendNew(p.Risks, other.Risks)
	p.Notes = appendNew(p.Notes, other.Notes)
}

func appendNew[T comparable](list, more []T) []T {
	for _, item := range more {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// CheckAccepted refuses a change that is judged again, and has a kind of risk that was not shown.
func (p *Preview) CheckAccepted(shown Preview) error {
	for _, risk := range p.Risks {
		if !slices.ContainsFunc(shown.Risks, func(r Risk) bool { return r.Kind == risk.Kind }) {
			return Refusef("there is a new risk since the preview, so nothing was changed: %s", risk.Text)
		}
	}
	return nil
}

// Refusal is why an operation does not do what was asked. Nothing has failed, and nothing was changed.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refusef formats a Refusal.
func Refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }
