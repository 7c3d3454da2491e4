package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// Page describes a command. Its help, its man page and the command reference are all printed from it.
type Page struct {
	Name     string   // "weir topics"
	About    string   // paragraphs
	Usage    []string // forms of the command line
	Examples []string // whole lines
	Lists    []List   // commands, then flags
	Commands []Page   // the sub-commands
}

// List is a titled part of a page.
type List struct {
	Title     string
	Entries   []Entry
	NamesOnly bool // --help prints the terms as one paragraph; the man page has their texts too
}

// Entry is a command or a flag, and what it is for.
type Entry struct {
	Short string // a flag's letter, or ""
	Term  string // "--topic name"
	Text  string
}

// AddCommand adds a sub-command.
func (p *Page) AddCommand(name, summary string, sub Page) {
	if len(p.Commands) == 0 {
		p.Lists = slices.Insert(p.Lists, 0, List{Title: "Commands"})
	}
	p.Lists[0].Entries = append(p.Lists[0].Entries, Entry{Term: name, Text: strings.TrimSuffix(summary, ".")})
	p.Commands = append(p.Commands, sub)
}

// FlagEntry describes a flag; arg is "" for a switch.
func FlagEntry(long, short, arg, help string) Entry {
	return Entry{Short: short, Term: strings.TrimSpace("--" + long + " " + arg), Text: help}
}

// FlagList returns flags in alphabetical order.
func FlagList(flags []Entry) List {
	slices.SortFunc(flags, func(a, b Entry) int { return cmp.Compare(a.Term, b.Term) })
	return List{Title: "Flags", Entries: flags}
}

func (e Entry) head() string {
	if e.Short == "" {
		return e.Term
	}
	return "-" + e.Short + ", " + e.Term
}

const (
	helpWidth   = 100
	widestTerms = 36
)

// WriteHelp prints the page as --help shows it.
func (p Page) WriteHelp(w io.Writer) {
	for line := range strings.SplitSeq(p.About, "\n") {
		if utf8.RuneCountInString(line) > helpWidth {
			line = wrapText(line, 0)
		}
		fmt.Fprintln(w, line)
	}
	writeLines(w, "Usage", p.Usage)
	writeLines(w, "Examples", p.Examples)
	width := 0
	for _, l := range p.Lists {
		for _, e := range l.Entries {
			if n := utf8.RuneCountInString(e.column()); n <= widestTerms && !l.NamesOnly {
				width = max(width, n)
			}
		}
	}
	for _, l := range p.Lists {
		fmt.Fprintf(w, "\n%s:\n", l.Title)
		if l.NamesOnly {
			l.writeNames(w)
			continue
		}
		for _, e := range l.Entries {
			head := e.column()
			if utf8.RuneCountInString(head) > width {
				fmt.Fprintf(w, "  %s\n", head)
				head = ""
			}
			fmt.Fprintf(w, "  %-*s  %s\n", width, head, wrapText(e.Text, width+len("    ")))
		}
	}
}

func (l List) writeNames(w io.Writer) {
	var names []string
	for _, e := range l.Entries {
		names = append(names, e.Term)
	}
	fmt.Fprintf(w, "  %s\n", wrapText(strings.Join(names, ", "), len("  ")))
}

// column aligns flags without a letter with the others.
func (e Entry) column() string {
	if e.Short == "" && strings.HasPrefix(e.Term, "-") {
		return "    " + e.Term
	}
	return e.head()
}

func writeLines(w io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}

// wrapText breaks a text that begins at a column, and indents its further lines to that column.
func wrapText(text string, column int) string {
	var b strings.Builder
	at := column
	for _, word := range strings.Fields(text) {
		n := utf8.RuneCountInString(word)
		switch {
		case at == column:
		case at+1+n > helpWidth:
			b.WriteString("\n" + strings.Repeat(" ", column))
			at = column
		default:
			b.WriteByte(' ')
			at++
		}
		b.WriteString(word)
		at += n
	}
	return b.String()
}
