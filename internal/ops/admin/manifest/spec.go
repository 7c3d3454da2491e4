// Package manifest reads and writes the files of weir apply, and plans the changes that make a cluster match them.
// It does no I/O.
//
//	spec.go        what files declare
//	parse.go       files and their limits; nodes.go: YAML's structures; values.go: numbers and settings
//	native.go      Weir's format; strimzi.go: KafkaTopic and KafkaUser; namespaces.go: their namespaces
//	state.go       what a cluster has; format.go: the same as a file
//	plan.go        the difference, with users and quotas; plantopics.go and planacls.go: the rest
//	subjects.go    schemas in files; plansubjects.go and planversions.go: their difference
//	leftovers.go   what declared things have beyond the files
package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

// Spec is what a set of files declares.
type Spec struct {
	Topics     map[string]Topic
	Prefixes   map[string]Position // the protected ones
	Users      map[string]User
	ACLs       map[acl.Entry]Position
	Principals map[string]bool     // those of the users and the ACLs
	Accounts   map[string]Position // the declared users, by the name under which brokers know them
	Quotas     map[string]Quota    // by Entity.String
	Subjects   map[string]Subject  // by their qualified names
	Warnings   []string
}

// Position is a line of a file.
type Position struct {
	File string
	Line int
}

func (p Position) String() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Sprintf returns a message that begins with the position, if there is one.
func (p Position) Sprintf(format string, args ...any) string {
	if p.File == "" {
		return fmt.Sprintf(format, args...)
	}
	return p.String() + ": " + fmt.Sprintf(format, args...)
}

// Topic is a declared topic. Zero values were not given.
type Topic struct {
	At         Position
	Name       string
	Partitions int32
	Replicas   int16
	Protected  *bool
	Config     map[string]Setting
}

// Setting is a value in the form that brokers take.
type Setting struct {
	At    Position
	Value string
	Reset bool // the default is to apply, so there is no value
}

// User is a declared SCRAM user. Zero values were not given.
type User struct {
	At           Position
	Name         string
	Mechanisms   []string
	Iterations   int32
	PasswordEnv  string
	PasswordFile string
	Password     Secret // the caller of Parse reads it
}

// Secret is text that must not be printed.
type Secret string

func (Secret) String() string { return "(hidden)" }

// DefaultVariable names the environment variable that may hold the password if the file gives no source.
func (u User) DefaultVariable() string {
	return "WEIR_PASSWORD_" + strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToUpper(u.Name))
}

// Entity is whom a quota limits: names by the protocol's entity types. A name can be admin.DefaultEntity.
type Entity map[string]string

func (e Entity) String() string {
	var parts []string
	for _, kind := range sortKeys(e) {
		parts = append(parts, fmt.Sprintf("%s %q", kind, e[kind]))
	}
	slices.Reverse(parts) // the user comes first
	return strings.Join(parts, " with ")
}

// Quota is the limits of one entity.
type Quota struct {
	At     Position
	Entity Entity
	Limits map[string]float64
	Resets []string // the keys that are to have no limit here
}

// ListNames returns the entity as requests name it, with nil for the default.
func (e Entity) ListNames() map[string]*string {
	names := map[string]*string{}
	for kind, name := range e {
		names[kind] = &name
		if name == admin.DefaultEntity {
			names[kind] = nil
		}
	}
	return names
}

func sortKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
