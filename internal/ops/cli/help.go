package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"weir/internal/common/base/spelling"
)

// The help of the flags that every command has.
const (
	HelpHelp    = "print this help"
	VersionHelp = "print the version"
)

// Help prints what --help shows to somebody who called the tool by name.
func (j *Jopt) Help(w io.Writer, name string) { j.Page(name).WriteHelp(w) }

// Page implements Syntax.
func (j *Jopt) Page(name string) Page {
	return Page{
		Name: name, About: j.About, Usage: []string{name + " [flags]"}, Examples: examples(name, j.Examples),
		Lists: []List{optionList(j.as(name).all())},
	}
}

func optionList(options []Option) List {
	var entries []Entry
	for _, o := range options {
		if o.Arg != "" && o.Optional {
			o.Arg = "[" + o.Arg + "]"
		}
		if o.Required {
			o.Help = "(required) " + o.Help
		}
		if len(o.Alias) > 1 {
			o.Name, o.Alias = o.Name+", --"+o.Alias, ""
		}
		entries = append(entries, FlagEntry(o.Name, o.Alias, o.Arg, o.Help))
	}
	return FlagList(entries)
}

// optionsOf describes flags in the terms that help and completion use for both syntaxes.
func optionsOf(flags []Flag) []Option {
	var options []Option
	for _, f := range flags {
		options = append(options, Option{
			Name: f.Long, Alias: f.Short, Arg: strings.ToLower(f.Value), Required: f.Required && f.Group == "", Suggestions: f.Choices, Help: f.Help,
		})
	}
	return options
}

// successors are the flags that have replaced those of earlier versions.
var successors = map[string]string{"broker-list": "bootstrap-server", "bootstrap-servers": "bootstrap-server", "whitelist": "include"}

// suggest names the flag that was probably meant.
func (j *Jopt) suggest(name string) string {
	if o, ok := j.find(successors[name]); ok {
		return "--" + name + " is now called --" + o.Name
	}
	for _, o := range j.all() {
		if Similar(name, o.Name) {
			return "did you mean --" + o.Name + "?"
		}
	}
	return "--help lists the flags"
}

// Similar says whether somebody who typed name may have meant other.
func Similar(name, other string) bool {
	return len(name) > 2 &&
		(strings.HasPrefix(other, name) || strings.HasPrefix(name, other) || spelling.IsWithin(name, other, 2))
}

// Page implements Syntax.
func (a *Argparse) Page(name string) Page {
	a = a.as(name)
	help := []Option{{Name: "help", Alias: "h", Help: HelpHelp}}
	options := slices.Concat(optionsOf(a.Flags), help)
	if a.Versions {
		options = append(options, Option{Name: "version", Alias: "v", Help: VersionHelp})
	}
	usage, beforeCommand := name+" [flags]", name
	if len(a.Flags) > 0 {
		beforeCommand = usage
	}
	if len(a.Commands) > 0 {
		usage = beforeCommand + " COMMAND [flags]"
	} else if a.Rest != "" {
		usage += " [" + a.Rest + "...]"
	}
	page := Page{Name: name, About: a.About, Usage: []string{usage}, Examples: examples(name, a.Examples), Lists: []List{optionList(options)}}
	for _, s := range a.Commands {
		page.AddCommand(s.Name, s.About, Page{
			Name: name + " " + s.Name, About: s.About, Usage: []string{beforeCommand + " " + s.Name + " [flags]"},
			Lists: []List{optionList(slices.Concat(optionsOf(s.Flags), help))},
		})
	}
	return page
}

// Help prints what --help shows to somebody who called the tool by name.
func (a *Argparse) Help(w io.Writer, name string) { a.helpFor(w, name, nil) }

func (a *Argparse) helpFor(w io.Writer, name string, sub *Sub) {
	page := a.Page(name)
	if sub != nil {
		page = page.Commands[slices.IndexFunc(a.Commands, func(s Sub) bool { return s.Name == sub.Name })]
	}
	if !isNative(name) { // it begins as Apache Kafka's does
		page.About, page.Usage = a.usage(name, sub)+"\n\n"+page.About, nil
	}
	page.WriteHelp(w)
}

// usage is the short form of the flags.
func (a *Argparse) usage(name string, sub *Sub) string {
	if sub == nil {
		text := "usage: " + name + " [-h]" + usageOf(a.Flags)
		if a.Rest != "" {
			text += fmt.Sprintf(" [%[1]s [%[1]s ...]]", a.Rest)
		}
		if len(a.Commands) == 0 {
			return text
		}
		var names []string
		for _, s := range a.Commands {
			names = append(names, s.Name)
		}
		return text + " {" + strings.Join(names, ",") + "} ..."
	}
	required := slices.DeleteFunc(slices.Clone(a.Flags), func(f Flag) bool { return !f.Required })
	return "usage: " + name + usageOf(required) + " " + sub.Name + " [-h]" + usageOf(sub.Flags)
}

func usageOf(flags []Flag) string {
	var b strings.Builder
	for i, f := range flags {
		text := "--" + f.Long
		if f.Value != "" {
			text += " " + f.Value
		}
		if f.Group == "" {
			if !f.Required {
				text = "[" + text + "]"
			}
			b.WriteString(" " + text)
			continue
		}
		open, end := "[", "]"
		if f.Required {
			open, end = "(", ")"
		}
		if i == 0 || flags[i-1].Group != f.Group {
			b.WriteString(" " + open + text)
		} else {
			b.WriteString(" | " + text)
		}
		if i+1 == len(flags) || flags[i+1].Group != f.Group {
			b.WriteString(end)
		}
	}
	return b.String()
}

func examples(name string, lines []string) []string {
	var out []string
	for _, line := range lines {
		out = append(out, strings.TrimSpace(name+" "+line))
	}
	return out
}
