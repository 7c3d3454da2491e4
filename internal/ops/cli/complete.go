package cli

import (
	"errors"
	"slices"
	"strings"
)

// Completion is what a tool's syntax knows about the word that is being typed.
type Completion struct {
	Words    []string // flags, sub-commands or fixed values, each perhaps with a tab and a description
	Flag     string   // the flag whose value is being typed; "" for none
	Prefix   string   // what has been typed of that value
	Connects bool     // the tool talks to a cluster

	values  flagValues
	address string   // the flag with the brokers' addresses
	files   []string // the flags with client settings
}

// Has reports whether the line has a flag so far.
func (c Completion) Has(flag string) bool {
	_, ok := c.values[flag]
	return ok
}

// Value returns the last value of a flag on the line so far.
func (c Completion) Value(flag string) string {
	_, value := c.values.last(flag)
	return value
}

// Properties returns the client settings that the line has as key=value.
func (c Completion) Properties() []string { return c.values.properties() }

// Cluster returns the cluster that the line would use if it ended here.
func (c Completion) Cluster(e *Env) (Cluster, error) {
	if c.Has("zookeeper") || !e.Native() && !c.Has(c.address) {
		return Cluster{}, errors.New("the command line names no brokers")
	}
	f, err := c.values.clusterFlags(c.address, c.files)
	if err != nil {
		return Cluster{}, err
	}
	return e.FindCluster(f)
}

// Complete implements Syntax.
func (j *Jopt) Complete(name string, args []string, word string) Completion {
	c := completeOptions(j.as(name).all(), args, word)
	if i := j.addressFlag(); i >= 0 {
		c.Connects, c.address, c.files = true, j.Options[i].Name, configFlags
	}
	return c
}

// Complete implements Syntax.
func (a *Argparse) Complete(name string, args []string, word string) Completion {
	a = a.as(name)
	offered, all := a.Flags, a.Flags
	chosen := slices.IndexFunc(a.Commands, func(s Sub) bool { return slices.Contains(args, s.Name) })
	if chosen >= 0 {
		offered = a.Commands[chosen].Flags
		all = slices.Concat(offered, a.Flags)
	}
	c := completeOptions(optionsOf(all), args, word)
	c.Connects, c.address, c.files = hasFlag(all, BootstrapFlag), BootstrapFlag, argparseConfigFlags
	if c.Flag != "" {
		return c
	}
	c.Words = nil
	for _, s := range a.Commands {
		if chosen < 0 && strings.HasPrefix(s.Name, word) {
			c.Words = append(c.Words, s.Name+"\t"+s.About)
		}
	}
	c.Words = append(c.Words, flagWords(optionsOf(offered), word)...)
	return c
}

// completeOptions reads an unfinished line, which may have mistakes.
func completeOptions(options []Option, args []string, word string) Completion {
	c := Completion{values: flagValues{}, Prefix: word}
	syntax := Jopt{Options: options}
	var open Option // the flag that waits for its value
	for _, arg := range args {
		if open.Arg != "" && !(open.Optional && isFlag(arg)) {
			c.values[open.Name], open = append(c.values[open.Name], arg), Option{}
		} else if isFlag(arg) {
			name, value, attached := strings.Cut(strings.TrimLeft(arg, "-"), "=")
			if open, _ = syntax.find(name); open.Name != "" {
				name = open.Name
			}
			if c.values[name] = slices.Clip(c.values[name]); attached {
				c.values[name], open = append(c.values[name], value), Option{}
			}
		}
	}
	if name, value, attached := strings.Cut(word, "="); attached && isFlag(name) {
		open, _ = syntax.find(strings.TrimLeft(name, "-"))
		c.Prefix = value
	} else if open.Arg == "" || open.Optional && strings.HasPrefix(word, "-") {
		c.Words = flagWords(options, word)
		return c
	}
	if c.Flag = open.Name; open.Name == OutputOption.Name {
		open.Suggestions = []string{"json", "yaml", "table"}
	}
	for _, value := range open.Suggestions {
		if strings.HasPrefix(value, c.Prefix) {
			c.Words = append(c.Words, value)
		}
	}
	return c
}

func flagWords(options []Option, word string) []string {
	var out []string
	for _, o := range options {
		if strings.HasPrefix("--"+o.Name, word) {
			out = append(out, "--"+o.Name+"\t"+o.Help)
		}
	}
	return out
}
