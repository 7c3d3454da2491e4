package shell

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/escape"
)

// command is one of the shell's.
type command struct {
	name  string
	about string
	args  string // as usages write them: "targets [targets ...]"
	help  string // what they are
	// talk says that it makes sense in a dialogue only.
	talk bool
	run  func(s *session, args []string)
}

func commands() []command {
	return []command{
		{name: "cat", about: "Print files.", args: "targets [targets ...]", help: "the files", run: (*session).cat},
		{name: "cd", about: "Go into another folder.", args: "[target]", help: "the folder; / when it is not given", talk: true, run: (*session).cd},
		{name: "exit", about: "Leave the shell; Ctrl-D does too.", talk: true, run: func(s *session, _ []string) { s.over = true }},
		{name: "find", about: "List folders with all that is below them.", args: "[paths [paths ...]]", help: "where to begin; here when not given", run: (*session).findAll},
		{name: "help", about: "List the commands.", talk: true, run: (*session).help},
		{name: "history", about: "List what was typed.", args: "[numEntriesToShow]", help: "how many lines; all when not given", talk: true, run: (*session).history},
		{name: "ls", about: "List what is in folders.", args: "[targets [targets ...]]", help: "folders or files; this folder when not given", run: (*session).ls},
		{name: "man", about: "Show a command's manual.", args: "cmd", help: "the command", talk: true, run: (*session).man},
		{name: "pwd", about: "Print the folder that you are in.", talk: true, run: func(s *session, _ []string) { s.println("/" + path.Join(s.dir...)) }},
		{name: "tree", about: "Print folders and files with their contents, indented.", args: "targets [targets ...]", help: "where to begin", run: (*session).tree},
	}
}

// usage is a command and what it takes.
func (c command) usage() string { return strings.TrimSpace("usage: " + c.name + " " + c.args) }

// accept says why a command cannot take these arguments.
func (c command) accept(args []string) error {
	for _, a := range args {
		if strings.HasPrefix(a, "-") && len(a) > 1 {
			return fmt.Errorf("unrecognized arguments: '%s'", a)
		}
	}
	most := 1
	switch {
	case c.args == "":
		most = 0
	case strings.Contains(c.args, "..."):
		most = len(args)
	}
	if len(args) > most {
		return fmt.Errorf("unrecognized arguments: '%s'", args[most])
	}
	if len(args) == 0 && c.args != "" && !strings.HasPrefix(c.args, "[") {
		return errors.New("too few arguments")
	}
	return nil
}

// session is a tree and somebody who looks at it.
type session struct {
	root  *node
	out   io.Writer
	dir   []string // where they are
	width int      // of the terminal; 0: one name a line
	lines []string // what was typed
	talk  bool     // a dialogue, not a single command
	over  bool

	failed bool // a command has failed
}

func (s *session) println(args ...any) { fmt.Fprint(s.out, escape.Sprintln(args...)) }

func (s *session) printf(format string, args ...any) {
	fmt.Fprintln(s.out, escape.Sprintf(format, args...))
}

func (s *session) failf(format string, args ...any) {
	s.failed = true
	s.printf(format, args...)
}

// do executes a command.
func (s *session) do(words []string) {
	var names []string
	for _, c := range commands() {
		if c.talk && !s.talk {
			continue
		}
		if c.name == words[0] {
			if err := c.accept(words[1:]); err != nil {
				s.failf("%v", err)
				return
			}
			c.run(s, words[1:])
			return
		}
		names = append(names, c.name)
	}
	s.failf("invalid choice: '%s' (choose from '%s')", words[0], strings.Join(names, "', '"))
}

func (s *session) cat(targets []string) {
	for _, t := range targets {
		found := s.find(t)
		if len(found) == 0 {
			s.failf("cat: %s: No such file or directory", t)
		}
		for _, m := range found {
			if m.node.text == nil {
				s.failf("cat: %s: Is a directory", m.path)
				continue
			}
			s.println(escape.Lines(m.node.text()))
		}
	}
}

func (s *session) cd(args []string) {
	if len(args) == 0 {
		s.dir = nil
		return
	}
	found := s.find(args[0])
	if len(found) == 0 {
		s.failf("cd: %s: no such directory.", args[0])
		return
	}
	if found[0].node.text != nil {
		s.failf("cd: %s: not a directory.", args[0])
		return
	}
	whole := found[0].path
	if !path.IsAbs(whole) {
		whole = path.Join("/", path.Join(s.dir...), whole)
	}
	s.dir = strings.FieldsFunc(whole, func(r rune) bool { return r == '/' })
}

func (s *session) findAll(paths []string) {
	if len(paths) == 0 {
		paths = []string{"."}
	}
	var all func(at string, n *node)
	all = func(at string, n *node) {
		s.println(at)
		for _, name := range n.names() {
			all(strings.TrimSuffix(at, "/")+"/"+name, n.children[name])
		}
	}
	for _, p := range paths {
		found := s.find(p)
		if len(found) == 0 {
			s.failf("find: %s: no such file or directory.", p)
		}
		for _, m := range found {
			all(m.path, m.node)
		}
	}
}

func (s *session) ls(targets []string) {
	if len(targets) == 0 {
		targets = []string{"."}
	}
	var files []string
	var dirs []match
	for _, t := range targets {
		found := s.find(t)
		if len(found) == 0 {
			s.failf("ls: %s: no such file or directory.", t)
		}
		for _, m := range found {
			if m.node.text != nil {
				files = append(files, m.name())
			} else {
				dirs = append(dirs, m)
			}
		}
	}
	s.columns(files)
	for i, m := range dirs {
		if i > 0 || len(files) > 0 {
			s.println()
		}
		if len(files)+len(dirs) > 1 {
			s.println(m.name() + ":")
		}
		s.columns(m.node.names())
	}
}

// columns prints names one below the other, in as many columns as the terminal has room for.
func (s *session) columns(names []string) {
	const gap = 2
	for rows := 1; rows <= len(names); rows++ {
		var widths []int
		total := -gap
		for i := 0; i < len(names); i += rows {
			w := 0
			for _, n := range names[i:min(i+rows, len(names))] {
				w = max(w, len(n))
			}
			widths = append(widths, w)
			total += w + gap
		}
		if len(widths) > 1 && total > s.width {
			continue
		}
		for r := range rows {
			line := ""
			for c, w := range widths {
				if i := c*rows + r; i < len(names) {
					line += fmt.Sprintf("%-*s", w+gap, names[i])
				}
			}
			s.println(strings.TrimRight(line, " "))
		}
		return
	}
}

func (s *session) tree(targets []string) {
	var show func(n *node, indent string)
	show = func(n *node, indent string) {
		if n.text != nil {
			s.println(escape.Lines(indent + n.text()))
		}
		for _, name := range n.names() {
			s.println(indent + name + ":")
			show(n.children[name], indent+"  ")
		}
	}
	for _, t := range targets {
		found := s.find(t)
		if len(found) == 0 {
			s.failf("tree: %s: No such file or directory", t)
		}
		for _, m := range found {
			show(m.node, "")
		}
	}
}

func (s *session) history(args []string) {
	from := 0
	if len(args) == 1 {
		n, err := strconv.ParseInt(args[0], 10, 32)
		if err != nil {
			s.failf("argument numEntriesToShow: could not convert '%s' to Integer (For input string: \"%[1]s\")", args[0])
			return
		}
		from = max(0, len(s.lines)-int(max(n, 0)))
	}
	for i, line := range s.lines[from:] {
		s.printf("%5d  %s", from+i, line)
	}
}

func (s *session) help([]string) {
	s.println("The cluster's metadata is shown as folders and files. Tab completes names.")
	s.println()
	for _, c := range commands() {
		s.printf("  %-8s %s", c.name, c.about)
	}
	s.printf("\nPaths may have * and ? for any letters, and {a,b} for one of several. For example: tree image/topics/byName/orders*")
}

func (s *session) man(args []string) {
	i := slices.IndexFunc(commands(), func(c command) bool { return c.name == args[0] })
	if i < 0 {
		s.failf("man: unknown command %s. Type help to get a list of commands.", args[0])
		return
	}
	c := commands()[i]
	s.printf("%s: %s\n\n%s", c.name, c.about, c.usage())
	if c.help != "" {
		name, _, _ := strings.Cut(strings.Trim(c.args, "[]"), " ")
		s.printf("\n  %s: %s", name, c.help)
	}
}
