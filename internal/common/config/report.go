package config

import (
	"slices"
	"strings"
)

// Errors is several refused settings. It is never empty.
type Errors []*Error

// Error returns one line for each setting.
func (list Errors) Error() string {
	lines := make([]string, len(list))
	for i, e := range list {
		lines[i] = e.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the entries.
func (list Errors) Unwrap() []error {
	errs := make([]error, len(list))
	for i, e := range list {
		errs[i] = e
	}
	return errs
}

// problems collects the errors of checks that do not depend on each other.
type problems []*Error

// add records err and reports whether it is nil.
func (p *problems) add(err error) bool {
	if list, ok := err.(Errors); ok { //nolint:errorlint // this package does not wrap its lists
		*p = append(*p, list...)
	} else if e, ok := AsError(err); ok {
		*p = append(*p, e)
	} else if err != nil {
		*p = append(*p, &Error{Reason: err.Error(), cause: err})
	}
	return err == nil
}

func (p problems) err() error {
	switch len(p) {
	case 0:
		return nil
	case 1:
		return p[0]
	}
	return Errors(p)
}

// Input is where a node's settings come from. Overrides win over the environment, and that over the file.
type Input struct {
	Name      string // of the file, for messages
	Text      []byte
	Environ   []string // NAME=value, read as Apache Kafka's container image reads them; nil: not read
	Overrides []string // key=value
}

// Report is everything that can be said about a node's settings without starting it.
type Report struct {
	// Static and Node are nil if there are problems. For a broker that joins through zookeeper.connect, Node is NodeBeforeJoining.
	Static *Static
	Node   *Node
	// Problems stop the start.
	Problems []*Error
	// Warnings are logged by a start. Those about a key without effect have Ignored set.
	Warnings []Warning
	// Harmless names the keys that are set and have nothing to act on in Weir, such as the sizes of thread pools.
	Harmless []Warning
}

// Err returns nil, the only problem, or Errors.
func (r *Report) Err() error { return problems(r.Problems).err() }

// Check reads a node's settings and checks each value and their combination. It does not open key stores or log directories.
func (h Host) Check(in Input) *Report {
	l := new(loader)
	all, err := l.read(h, in)
	if !l.problems.add(err) {
		return &Report{Problems: l.problems, Warnings: l.warnings}
	}
	static := l.assemble(h, all)
	if static.refusedJoinedLine() {
		return &Report{Problems: l.problems, Warnings: l.warnings, Harmless: l.harmless}
	}
	view := static.Node
	if static.JoinsByZooKeeper() {
		view = static.NodeBeforeJoining
	}
	node, err := view()
	var combined problems
	combined.add(err)
	_, err = static.RegistryListener()
	combined.add(err)
	_, err = static.ZooKeeperListener()
	combined.add(err)
	r := &Report{Problems: append(l.problems, slices.DeleteFunc(combined, static.followsFromRefused)...)}
	r.Warnings, r.Harmless = l.warnings, l.harmless
	if len(r.Problems) == 0 {
		r.Static, r.Node = static, node
	}
	return r
}

// refusedJoinedLine reports whether a refused value contains another setting. That setting then seems to be missing,
// so errors about the combination of the settings would mislead.
func (s *Static) refusedJoinedLine() bool {
	for key := range s.refused {
		if secondSetting.MatchString(s.settings[key].value) {
			return true
		}
	}
	return false
}

// followsFromRefused reports whether an error may only be due to a default that replaced a refused value.
func (s *Static) followsFromRefused(e *Error) bool {
	words := strings.FieldsFunc(e.Reason, func(r rune) bool { return r != '.' && (r < 'a' || r > 'z') })
	return s.refused[e.Key] || slices.ContainsFunc(words, func(w string) bool { return s.refused[strings.TrimSuffix(w, ".")] })
}

func (s *Static) anyRefused(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return s.refused[key] })
}
