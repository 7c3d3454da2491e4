package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Argparse is the command line of a tool that Apache Kafka reads with argparse4j: flags of the tool, then perhaps a
// sub-command with flags of its own. Unambiguous beginnings of flags and sub-commands are understood.
type Argparse struct {
	About    string
	Flags    []Flag
	Commands []Sub    // none: the tool has no sub-commands
	Rest     string   // what the arguments are that belong to no flag; "": there are none
	Examples []string // command lines without the tool's name
	// Prog is the tool's name in messages; "" is kafka- and its name. A few of Apache Kafka's call themselves otherwise.
	Prog string
	// Versions says that --version, -v is among the flags; most of these tools do not have it.
	Versions bool
	// Refusal words why a line is refused; nil for the usage and the reason, as argparse does.
	Refusal func(why string) string
}

// Sub is a sub-command.
type Sub struct {
	Name  string
	About string
	Flags []Flag
	// TakesNodeConfig says that --command-config describes a node, so --profile may supply the client's settings.
	TakesNodeConfig bool
}

// Flag is an option of a tool or sub-command.
type Flag struct {
	Long     string // without dashes
	Short    string // one letter, or ""
	Value    string // name of its value in usages; "" for a switch
	Nargs    string // "" one value, "+" or "*" several, as in argparse
	Number   bool   // the value is a whole number of 32 bits
	Kind     Kind   // or a longer one, or one with a point
	Required bool
	Group    string   // flags of one group exclude each other
	Choices  []string // what the value may be; none: anything
	Yields   bool     // an abbreviation that also fits an older flag keeps meaning that one
	Help     string
}

// Kind is what the value of a flag is, by Java's name.
type Kind string

// Kinds of values that are numbers, besides Flag.Number. Parsed.Long and Parsed.Double read them.
const (
	Long   Kind = "Long"
	Double Kind = "Double"
)

// parses says why a value is none of its flag.
func (f Flag) parses(v string) string {
	kind, err := f.Kind, error(nil)
	switch {
	case f.Number:
		kind = "Integer"
		_, err = strconv.ParseInt(v, 10, 32)
	case f.Kind == Long:
		_, err = strconv.ParseInt(v, 10, 64)
	case f.Kind == Double:
		_, err = strconv.ParseFloat(v, 64)
	}
	if err == nil {
		return ""
	}
	return fmt.Sprintf("argument %s: could not convert '%s' to %s", f.name(), v, kind)
}

// Parsed is a command line: the sub-command, and all values of each flag by its long name (a switch has one empty value).
type Parsed struct {
	Command string
	Rest    []string // what belongs to no flag
	values  map[string][]string
	Output  Format // --output
	// NodeConfig is --command-config as it was typed, if the subcommand has TakesNodeConfig.
	NodeConfig string
}

// Has says whether a flag was given.
func (p *Parsed) Has(long string) bool { return len(p.values[long]) > 0 }

// Values are all values of a flag.
func (p *Parsed) Values(long string) []string { return p.values[long] }

// Value is the value that counts when a flag is given more than once, "" when it is not given.
func (p *Parsed) Value(long string) string { return p.Or(long, "") }

// Or is Value, or what counts without the flag.
func (p *Parsed) Or(long, without string) string {
	if v := p.values[long]; len(v) > 0 {
		return v[len(v)-1]
	}
	return without
}

// Number is the value of a Flag with Number, 0 when it is not given.
func (p *Parsed) Number(long string) int32 {
	n, _ := strconv.ParseInt(p.Value(long), 10, 32) // Parse has checked it
	return int32(n)
}

// Long is the value of a Flag of this kind, 0 when it is not given.
func (p *Parsed) Long(long string) int64 { return p.LongOr(long, 0) }

// LongOr is Long, or what counts without the flag.
func (p *Parsed) LongOr(long string, without int64) int64 {
	if !p.Has(long) {
		return without
	}
	n, _ := strconv.ParseInt(p.Value(long), 10, 64) // Parse has checked it
	return n
}

// Double is the value of a Flag of this kind, 0 when it is not given.
func (p *Parsed) Double(long string) float64 {
	x, _ := strconv.ParseFloat(p.Value(long), 64) // Parse has checked it
	return x
}

// Where are the flags that say which cluster is meant; the file of settings has this short name.
func Where(short string) []Flag {
	return []Flag{
		{Long: "command-config", Short: short, Value: "COMMAND_CONFIG", Help: "a file with settings of the client, for example for TLS and SASL"},
		{Long: "config", Value: "CONFIG", Help: "the old name of --command-config"},
		{Long: "bootstrap-server", Short: "b", Value: "BOOTSTRAP_SERVER", Group: "bootstrap", Required: true, Help: "brokers to connect to, host:port,…"},
		{Long: "bootstrap-controller", Short: "C", Value: "BOOTSTRAP_CONTROLLER", Group: "bootstrap", Required: true, Help: "controllers to connect to, host:port,…"},
	}
}

// Parse reads a command line. --help prints, and ends the tool by the error that comes back: a Failure.
func (a *Argparse) Parse(e *Env, args []string) (*Parsed, error) {
	p := &Parsed{values: map[string][]string{}}
	if a.Prog == "" {
		name, _ := ToolName(strings.Replace(e.Name, "weir ", "kafka-", 1))
		a.Prog = "kafka-" + name
	}
	*a = *a.as(e.Name) // Refuse shows the same usage later
	if err := a.read(e, p, args); err != nil {
		var refusal *Failure
		if errors.As(err, &refusal) && refusal.Text != "" {
			for _, arg := range args {
				if _, dashed := flagName(arg); dashed {
					refusal.Hint = cmp.Or(refusal.Hint, lookalikeHint(arg))
				}
			}
		}
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		hintLookalike(e, name, p.values[name])
	}
	p.Output = Format(p.Value("output"))
	e.structured = p.Output != ""
	if err := p.Output.Valid(); err != nil {
		return p, err
	}
	return p, a.findCluster(e, p)
}

func (a *Argparse) read(e *Env, p *Parsed, args []string) error {
	flags, sub := a.Flags, (*Sub)(nil)
	for len(args) > 0 {
		arg := args[0]
		if sub == nil && len(a.Commands) > 0 && !strings.HasPrefix(arg, "-") {
			s, err := a.command(arg)
			if err != nil {
				return err
			}
			sub, p.Command, args = s, s.Name, args[1:]
			if len(args) > 0 && (args[0] == "-h" || args[0] == "--help") {
				continue // help needs none of the required flags
			}
			if err := a.complete(p, a.Flags, nil); err != nil {
				return err
			}
			flags = sub.Flags
			if hasFlag(a.Flags, ProfileFlag) { // users append these to any command
				flags = slices.Concat(flags, selectClusterFlags(a.Flags))
			}
			continue
		}
		if a.Rest != "" && !strings.HasPrefix(arg, "-") {
			p.Rest, args = append(p.Rest, arg), args[1:]
			continue
		}
		if arg == "-h" || arg == "--help" {
			a.helpFor(e.Stdout, e.Name, sub)
			return Exit(0)
		}
		if a.Versions && sub == nil && (arg == "-v" || arg == "--version") {
			e.Println(e.Version)
			return Exit(0)
		}
		var err error
		if args, err = a.flag(e, p, flags, sub, args); err != nil {
			return err
		}
	}
	if sub == nil && len(a.Commands) > 0 {
		return a.refuse(nil, "too few arguments")
	}
	return a.complete(p, flags, sub)
}

// flag takes one flag with its values from the line, and returns the rest.
func (a *Argparse) flag(e *Env, p *Parsed, flags []Flag, sub *Sub, args []string) ([]string, error) {
	arg := args[0]
	f, value, attached, why := findFlag(flags, arg)
	if why != "" {
		return nil, a.refuse(sub, why)
	}
	args = args[1:]
	values := []string{value}
	switch {
	case f.Value == "" && attached && strings.HasPrefix(arg, "--"):
		return nil, a.refuse(sub, fmt.Sprintf("argument %s: ignored explicit argument %s", f.name(), value))
	case f.Value == "" && attached: // switches run together: -gs
		args = append([]string{"-" + value}, args...)
		values = []string{""}
	case f.Value != "" && !attached:
		n := 0
		for n < len(args) && (f.Nargs != "" || n == 0) && !isFlag(args[n]) {
			n++
		}
		if n == 0 && f.Nargs != "*" {
			want := "one argument"
			if f.Nargs == "+" {
				want = "at least one argument"
			}
			return nil, a.refuse(sub, fmt.Sprintf("argument %s: expected %s", f.name(), want))
		}
		values, args = args[:n], args[n:]
	}
	for _, v := range values {
		if f.Choices != nil && !slices.Contains(f.Choices, v) {
			return nil, a.refuse(sub, fmt.Sprintf("argument %s: invalid choice: '%s' (choose from {%s})", f.name(), v, strings.Join(f.Choices, ",")))
		}
	}
	for _, v := range values {
		if why := f.parses(v); why != "" {
			return nil, a.refuse(sub, why+e.Wording(` (For input string: "`+v+`")`, ""))
		}
	}
	for _, other := range flags {
		if f.Group != "" && other.Group == f.Group && other.Long != f.Long && p.Has(other.Long) {
			return nil, a.refuse(sub, fmt.Sprintf("argument %s: not allowed with argument %s", f.name(), other.name()))
		}
	}
	p.values[f.Long] = append(p.values[f.Long], values...)
	return args, nil
}

// isFlag tells a flag from a value: -1 is a number.
func isFlag(arg string) bool {
	if len(arg) < 2 || arg[0] != '-' {
		return false
	}
	_, err := strconv.ParseFloat(arg, 64)
	return err != nil
}

// complete refuses a line on which required flags are missing. A group with a required flag needs one of its flags.
func (a *Argparse) complete(p *Parsed, flags []Flag, sub *Sub) error {
	for _, f := range flags {
		if !f.Required || p.Has(f.Long) {
			continue
		}
		if f.Group == "" {
			return a.refuse(sub, fmt.Sprintf("argument %s is required", f.name()))
		}
		var names []string
		given := false
		for _, other := range flags {
			if other.Group == f.Group {
				names, given = append(names, other.name()), given || p.Has(other.Long)
			}
		}
		if !given {
			return a.refuse(sub, "one of the arguments "+strings.Join(names, " ")+" is required")
		}
	}
	return nil
}

func (a *Argparse) command(word string) (*Sub, error) {
	var hits []*Sub
	var names []string
	for i := range a.Commands {
		s := &a.Commands[i]
		if s.Name == word {
			return s, nil
		}
		if names = append(names, s.Name); strings.HasPrefix(s.Name, word) {
			hits = append(hits, s)
		}
	}
	// "unreg" keeps meaning unregister beside the later unregister-controller.
	if len(hits) > 0 && !slices.ContainsFunc(hits, func(s *Sub) bool { return !strings.HasPrefix(s.Name, hits[0].Name) }) {
		return hits[0], nil
	}
	return nil, a.refuse(nil, fmt.Sprintf("invalid choice: '%s' (choose from '%s')", word, strings.Join(names, "', '")))
}

// refuse is a line that cannot be understood: the usage, and why.
func (a *Argparse) refuse(sub *Sub, why string) error {
	if a.Refusal != nil {
		return &Failure{Text: a.Refusal(why), Code: 1}
	}
	return &Failure{Text: a.usage(a.Prog, sub) + "\n" + a.Prog + ": error: " + why, Code: 1}
}

// Refuse is what a tool returns for flags that do not go together.
func (a *Argparse) Refuse(p *Parsed, why string) error {
	i := slices.IndexFunc(a.Commands, func(s Sub) bool { return s.Name == p.Command })
	if i < 0 {
		return a.refuse(nil, why)
	}
	return a.refuse(&a.Commands[i], why)
}

// name is how messages call a flag.
func (f Flag) name() string {
	if f.Short == "" {
		return "--" + f.Long
	}
	return "--" + f.Long + "/-" + f.Short
}

// findFlag finds the flag that arg names, and the value attached to it; why says what is wrong.
func findFlag(flags []Flag, arg string) (f Flag, value string, attached bool, why string) {
	unknown := fmt.Sprintf("unrecognized arguments: '%s'", HideSecret(arg))
	if long, ok := strings.CutPrefix(arg, "--"); ok {
		long, value, attached = strings.Cut(long, "=")
		var hits []Flag
		for _, f := range flags {
			if f.Long == long {
				return f, value, attached, ""
			}
			if long != "" && strings.HasPrefix(f.Long, long) && f.Long != ProfileFlag { // --pro stays short for --producer.config
				hits = append(hits, f)
			}
		}
		if older := slices.DeleteFunc(slices.Clone(hits), func(f Flag) bool { return f.Yields }); len(older) == 1 {
			hits = older
		}
		switch len(hits) {
		case 0:
			return Flag{}, "", false, unknown
		case 1:
			return hits[0], value, attached, ""
		}
		var names []string
		for _, f := range hits {
			names = append(names, "--"+f.Long)
		}
		return Flag{}, "", false, fmt.Sprintf("ambiguous option: --%s could match %s", long, strings.Join(names, ", "))
	}
	short, ok := strings.CutPrefix(arg, "-")
	if !ok || short == "" {
		return Flag{}, "", false, unknown
	}
	i := slices.IndexFunc(flags, func(f Flag) bool { return f.Short == short[:1] })
	if i < 0 {
		return Flag{}, "", false, unknown
	}
	return flags[i], strings.TrimPrefix(short[1:], "="), len(short) > 1, ""
}
