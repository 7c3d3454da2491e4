package admin

import "fmt"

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

// Refusal is why an operation does not do what was asked. Nothing has failed, and nothing was changed.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refusef formats a Refusal.
func Refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }
