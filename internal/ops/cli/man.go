package cli

import (
	"fmt"
	"strings"
	"unicode"
)

// ManName is the name of a command's man page: weir-topics.
func ManName(command string) string { return strings.ReplaceAll(command, " ", "-") }

// Man returns the page and those of its sub-commands as one man page. It has no date, so that packages are reproducible.
func (p Page) Man(summary string, seeAlso []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 \"\" Weir \"Weir manual\"\n.nh\n.ad l\n", roff(strings.ToUpper(ManName(p.Name))))
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", roff(ManName(p.Name)), roff(summary))
	p.writeMan(&b, func(title string) string { return ".SH " + roff(strings.ToUpper(title)) })
	p.writeManCommands(&b)
	fmt.Fprintf(&b, ".SH SEE ALSO\n%s(1)\n", roff(strings.Join(seeAlso, "(1), ")))
	return b.String()
}

func (p Page) writeManCommands(b *strings.Builder) {
	for _, sub := range p.Commands {
		fmt.Fprintf(b, ".SH %s\n", roff(strings.ToUpper(sub.Name)))
		sub.writeMan(b, func(title string) string { return ".SS " + roff(title) })
		sub.writeManCommands(b)
	}
}

func (p Page) writeMan(b *strings.Builder, heading func(title string) string) {
	fmt.Fprintf(b, "%s\n%s\n", heading("Synopsis"), strings.ReplaceAll(roff(strings.Join(p.Usage, "\n")), "\n", "\n.br\n"))
	fmt.Fprintln(b, heading("Description"))
	for i, paragraph := range strings.Split(p.About, "\n\n") {
		if i > 0 {
			b.WriteString(".PP\n")
		}
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n ") { // a table or an example
			fmt.Fprintf(b, ".nf\n%s\n.fi\n", roff(paragraph))
		} else {
			fmt.Fprintln(b, roff(paragraph))
		}
	}
	for _, l := range p.Lists {
		fmt.Fprintln(b, heading(l.Title))
		for _, e := range l.Entries {
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR\n%s\n", roff(e.head()), roff(e.Text))
		}
	}
	if len(p.Examples) > 0 {
		fmt.Fprintf(b, "%s\n.nf\n%s\n.fi\n", heading("Examples"), roff(strings.Join(p.Examples, "\n")))
	}
}

// roffNames keep characters that a shell reads from becoming typographic ones.
var roffNames = map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '"': `\(dq`, '`': `\(ga`, '~': `\(ti`, '^': `\(ha`}

// roff escapes text, so that it is printed as it is.
func roff(text string) string {
	var b strings.Builder
	previous := '\n'
	for _, r := range text {
		switch name, ok := roffNames[r]; {
		case ok:
			b.WriteString(name)
		case r == '.' && previous == '\n':
			b.WriteString(`\&.`)
		case r > unicode.MaxASCII:
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
		previous = r
	}
	return b.String()
}
