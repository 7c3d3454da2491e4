package manifest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
)

const defaultMechanism = "SCRAM-SHA-512"

// Plan is the difference between files and a cluster.
type Plan struct {
	Changes    []Change
	Conflicts  []error // differences that no run can remove
	Warnings   []string
	Uncompared int // the existing passwords that may or may not match

	// The work, in the order in which it must be done.
	Schemas           SchemaWork // first, so that a topic never requires a schema that is missing
	Configure         []Topic    // with only the settings that change
	Unprotect         []Unprotection
	ConfigureUnlocked []Topic // with settings that the lifted protection would refuse
	Grow              []Growth
	Protect           []policy.Protection
	Quotas            []Quota
	Rotations         []Password    // before the ACLs, so that a leaked password gains no rights
	AddACLs           [][]acl.Entry // one request each
	Create            []Topic       // after the ACLs, so that a new topic never exists without them
	ProtectNew        []policy.Protection
	Exempt            []Unprotection // after the protections, because a new prefix ends exemptions
	FirstClusterACLs  [][]acl.Entry  // late, because they can end the caller's right to create topics
	RemoveACLs        [][]acl.Entry
	Passwords         []Password // last, so that a new user never logs in without its DENY rules
}

// Action is what happens to one thing.
type Action string

// The actions. Refresh stores a password that could not be compared, so it is no sign of a difference.
const (
	Add     Action = "add"
	Update  Action = "update"
	Remove  Action = "remove"
	Refresh Action = "refresh"
)

// The kinds of the changes of the schema registry.
const (
	KindSubject  = "subject"
	KindRegistry = "registry"
)

// Change is one line of the difference.
type Change struct {
	Action             Action
	Kind, Name, Detail string
	Risks              []admin.Risk
	Command            string // makes a change of a topic by hand
}

// NeedsConsent reports whether the change has a risk.
func (c Change) NeedsConsent() bool { return len(c.Risks) > 0 }

// Password is a credential to store.
type Password struct {
	User       User
	Mechanism  string
	Iterations int32
}

// NewPlan compares files with a cluster. With pruneACLs, the principals that they name lose all other ACLs.
func NewPlan(spec *Spec, state *State, pruneACLs bool) *Plan {
	p := new(Plan)
	p.planSubjects(spec, state)
	p.planTopics(spec, state)
	for _, entity := range sortKeys(spec.Quotas) {
		p.planQuota(spec.Quotas[entity], state.Quotas[entity])
	}
	p.planACLs(spec, state, pruneACLs)
	for _, name := range sortKeys(spec.Users) {
		if name != state.Judge.Caller {
			p.planUser(spec.Users[name], state)
		}
	}
	// The client cannot connect again once its own password has changed.
	if caller, declared := spec.Users[state.Judge.Caller]; declared {
		p.planUser(caller, state)
	}
	p.listLeftovers(spec, state)
	return p
}

// HasDrift reports whether the cluster is known to differ from the files.
func (p *Plan) HasDrift() bool {
	return len(p.Conflicts) > 0 || slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Action != Refresh })
}

func (p *Plan) addChange(action Action, kind, name, detail string, risks ...admin.Risk) {
	p.Changes = append(p.Changes, Change{Action: action, Kind: kind, Name: name, Detail: detail, Risks: risks})
}

func (p *Plan) refusef(at Position, format string, args ...any) {
	p.Conflicts = append(p.Conflicts, errors.New(at.Sprintf(format, args...)))
}

func (p *Plan) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *Plan) planQuota(want, have Quota) {
	changed := map[string]float64{}
	risks := admin.JudgeQuota(want.Entity.ListNames())
	for _, key := range sortKeys(want.Limits) {
		limit := want.Limits[key]
		switch old, exists := have.Limits[key]; {
		case !exists:
			p.addChange(Add, "quota", want.Entity.String(), key+"="+formatLimit(key, limit), risks...)
		case old != limit:
			detail := describeUpdate(key, formatLimit(key, old), formatLimit(key, limit))
			p.addChange(Update, "quota", want.Entity.String(), detail, risks...)
		default:
			continue
		}
		changed[key] = limit
	}
	var resets []string
	for _, key := range want.Resets {
		if old, exists := have.Limits[key]; exists {
			p.addChange(Remove, "quota", want.Entity.String(), key+"="+formatLimit(key, old))
			resets = append(resets, key)
		}
	}
	if len(changed)+len(resets) > 0 {
		want.Limits, want.Resets = changed, resets
		p.Quotas = append(p.Quotas, want)
	}
}

func describeUpdate(what string, from, to any) string {
	return fmt.Sprintf("%s %v -> %v", what, from, to)
}

func (p *Plan) planUser(u User, state *State) {
	have, judge := state.Users[u.Name], state.Judge
	mechanisms := u.Mechanisms
	if len(mechanisms) == 0 {
		mechanisms = sortKeys(have)
	}
	if len(mechanisms) == 0 {
		mechanisms = []string{defaultMechanism}
	}
	for _, mechanism := range mechanisms {
		old, exists := have[mechanism]
		iterations := cmp.Or(u.Iterations, old.Iterations, admin.MinSCRAMIterations)
		if exists && old.Login == LoginUnknown {
			p.Uncompared++
		}
		var risks []admin.Risk
		if exists && u.Password != "" && old.Login != LoginAccepted {
			risks = judge.JudgePasswords(u.Name, mechanism)
		}
		switch {
		case u.Password == "" && exists && old.Iterations == iterations:
			continue
		case u.Password == "":
			p.refusef(u.At, "user %q needs a password for %s with %d iterations; set the variable %s",
				u.Name, mechanism, iterations, u.DefaultVariable())
			return
		case !exists:
			p.addChange(Add, "user", u.Name, mechanism+" password")
		case old.Login == LoginRejected:
			p.addChange(Update, "user", u.Name, mechanism+" password", risks...)
		case old.Iterations != iterations:
			detail := describeUpdate(mechanism+" iterations", old.Iterations, iterations)
			p.addChange(Update, "user", u.Name, detail, risks...)
		case old.Login == LoginUnknown:
			detail := mechanism + " password, which cannot be compared on this listener"
			p.addChange(Refresh, "user", u.Name, detail, risks...)
		default:
			continue
		}
		if exists && u.Name != judge.Caller {
			p.Rotations = append(p.Rotations, Password{u, mechanism, iterations})
		} else {
			p.Passwords = append(p.Passwords, Password{u, mechanism, iterations})
		}
	}
	for _, mechanism := range sortKeys(have) {
		if !slices.Contains(mechanisms, mechanism) {
			p.warnf("%s: user %q also has a password for %s, which stays valid", u.At, u.Name, mechanism)
		}
	}
}
