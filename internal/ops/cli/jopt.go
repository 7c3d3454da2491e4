package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Jopt is the command line of a tool whose flags Apache Kafka reads with jopt-simple: --flag value and --flag=value, in any
// order, and each tool's own rules about which go together. None of these tools takes abbreviations.
type Jopt struct {
	About    string   // first line of the help
	Options  []Option // --help and --version are always there
	Examples []string // command lines without the tool's name
	// Needs are the flags that Parse demands last, with the message of Given.Need.
	Needs []string
	// TakesArgs says that the tool reads Given.Args. Otherwise Parse reports them as ignored.
	TakesArgs bool
	// LocalDefault says that Apache Kafka's tool, too, uses the local broker when it gets no address.
	LocalDefault bool
	// Changes are the flags with which the tool changes something; AlwaysChanges is for a tool that needs none for that.
	Changes       []string
	AlwaysChanges bool
}

// WithConnection puts --bootstrap-server and --command-config before a tool's own flags.
func WithConnection(own []Option) []Option {
	return append([]Option{
		{Name: "bootstrap-server", Arg: "host:port,…", Help: "brokers to connect to"},
		{Name: "command-config", Arg: "file", Help: "settings of the client, for example for TLS and SASL"},
	}, own...)
}

// Option is one flag.
type Option struct {
	Name  string // without dashes
	Alias string // another name, or one letter; "" for none
	Arg   string // what its value is, for the help; "" for a switch
	// Optional says that the value may be missing.
	Optional bool
	Required bool // refused when missing
	Many     bool // may be given several times
	// With refuses the flag on a line that has none of these.
	With []string
	// Suggestions are values that completion offers.
	Suggestions []string
	Help        string
}

// Given are the flags of one command line.
type Given struct {
	values map[string][]string // by Name; a switch, or a flag whose optional value is missing, has none
	Args   []string            // what belongs to no flag
	Output Format              // --output

	Changes bool // the line changes something: see Jopt.Changes. False with --dry-run.
}

// Parse reads a command line. --help and --version print, and end the tool by the error that comes back: a Failure.
func (j *Jopt) Parse(e *Env, args []string) (*Given, error) {
	j = j.as(e.Name)
	g := &Given{values: map[string][]string{}}
	if len(args) == 0 {
		j.Help(e.Stderr, e.Name)
		return nil, Exit(1)
	}
	line := args
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			g.Args = append(g.Args, args...)
			break
		}
		if !strings.HasPrefix(arg, "-") || arg == "-" {
			g.Args = append(g.Args, arg)
			continue
		}
		var err error
		if args, err = j.read(e, g, arg, args); err != nil {
			return nil, withoutZooKeeper(err, e.Name, line)
		}
	}
	switch {
	case g.Has("help"):
		j.Help(e.Stdout, e.Name)
		return nil, Exit(0)
	case g.Has("version"):
		e.Println(e.Version)
		return nil, Exit(0)
	}
	g.Changes = (j.AlwaysChanges || slices.ContainsFunc(j.Changes, g.Has)) && !g.Has("dry-run")
	if err := j.checkPasted(e, g, line); err != nil {
		return nil, err
	}
	if err := cmp.Or(j.missing(g), j.stray(g), j.repeated(g)); err != nil {
		return nil, err
	}
	g.Output = Format(g.Value("output"))
	e.structured = g.Output != ""
	if err := g.Output.Valid(); err != nil {
		return g, err
	}
	return g, cmp.Or(j.findCluster(e, g), g.Need(j.Needs...))
}

// read takes one flag, with its value from the rest of the line.
func (j *Jopt) read(e *Env, g *Given, arg string, rest []string) ([]string, error) {
	name, value, attached := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	o, ok := j.find(name)
	if !ok {
		typed := name
		if e.Native() {
			typed, _, _ = strings.Cut(arg, "=")
		}
		return nil, &Failure{Text: typed + " is not a recognized option", Hint: cmp.Or(lookalikeHint(name), j.suggest(name)), Code: 1}
	}
	if _, ok := g.values[o.Name]; !ok {
		g.values[o.Name] = nil
	}
	switch {
	case o.Arg == "" && attached:
		return nil, Failf("Option %s does not accept an argument", o.names())
	case o.Arg == "":
		return rest, nil
	case attached:
	case len(rest) > 0 && !(o.Optional && isFlag(rest[0])):
		value, rest = rest[0], rest[1:]
	case o.Optional:
		return rest, nil
	default:
		return nil, Failf("Option %s requires an argument", o.names())
	}
	g.values[o.Name] = append(g.values[o.Name], value)
	return rest, nil
}

func (j *Jopt) missing(g *Given) error {
	var names []string
	for _, o := range j.Options {
		if o.Required && !g.Has(o.Name) {
			names = append(names, o.Name)
		}
	}
	if names == nil {
		return nil
	}
	return Failf("Missing required option(s) [%s]", strings.Join(names, ", "))
}

// ErrRepeated is the cause of the failure for a flag that takes one value and has several.
var ErrRepeated = errors.New("a flag is repeated")

func (j *Jopt) repeated(g *Given) error {
	for _, o := range j.Options {
		if _, err := g.One(o.Name); err != nil && !o.Many {
			return err
		}
	}
	return nil
}

// stray refuses flags that mean nothing beside the others.
func (j *Jopt) stray(g *Given) error {
	var names, with []string
	for _, o := range j.Options {
		if o.With != nil && g.Has(o.Name) && !slices.ContainsFunc(o.With, g.Has) {
			names, with = append(names, o.Name), o.With
		}
	}
	if names == nil {
		return nil
	}
	return &Failure{
		Text: fmt.Sprintf("Option(s) [%s] are unavailable given other options on the command line", strings.Join(names, ", ")),
		Hint: fmt.Sprintf("--%s goes with --%s", names[len(names)-1], strings.Join(with, " or --")), Code: 1,
	}
}

// every are the flags of all tools.
var every = []Option{
	{Name: "help", Alias: "h", Help: HelpHelp},
	{Name: "version", Help: VersionHelp},
}

func (j *Jopt) all() []Option { return slices.Concat(j.Options, every) }

func (j *Jopt) find(name string) (Option, bool) {
	for _, o := range j.all() {
		if o.Name == name || o.Alias != "" && o.Alias == name {
			return o, true
		}
	}
	return Option{}, false
}

// names is how messages call a flag: with a second name, both in brackets.
func (o Option) names() string {
	if o.Alias == "" {
		return o.Name
	}
	names := []string{o.Name, o.Alias}
	slices.SortFunc(names, func(a, b string) int { return len(a) - len(b) })
	return "[" + strings.Join(names, "/") + "]"
}

// Has says whether a flag was given.
func (g *Given) Has(name string) bool {
	_, ok := g.values[name]
	return ok
}

// Value is the last value of a flag, "" without.
func (g *Given) Value(name string) string {
	if v := g.values[name]; len(v) > 0 {
		return v[len(v)-1]
	}
	return ""
}

// Or is the last value of a flag, or what counts without it.
func (g *Given) Or(name, without string) string {
	if len(g.values[name]) == 0 {
		return without
	}
	return g.Value(name)
}

// Values are all values of a flag, in order.
func (g *Given) Values(name string) []string { return g.values[name] }

// One is the value of a flag with Many, for an action that takes only one.
func (g *Given) One(name string) (string, error) {
	if len(g.values[name]) > 1 {
		return "", &Failure{Text: "Found multiple arguments for option " + name + ", but you asked for only one", Code: 1, Cause: ErrRepeated}
	}
	return g.Value(name), nil
}

// Int is a flag's number, or what counts without it.
func (g *Given) Int(name string, without int) (int, error) {
	n, err := g.number(name, int64(without), 32)
	return int(n), err
}

// Long is Int with 64 bits.
func (g *Given) Long(name string, without int64) (int64, error) { return g.number(name, without, 64) }

func (g *Given) number(name string, without int64, bits int) (int64, error) {
	text, err := g.One(name)
	if err != nil || len(g.values[name]) == 0 {
		return without, err
	}
	n, err := strconv.ParseInt(text, 10, bits)
	if err != nil {
		return 0, &Failure{Text: fmt.Sprintf("Cannot parse argument '%s' of option %s", text, name), Hint: "--" + name + " takes a whole number", Code: 1}
	}
	return n, nil
}

// Given names the flags of a list that are there, as messages do: "[topic], [include]" without brackets.
func (g *Given) Given(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !g.Has(n) })
}
