package shell

import (
	"errors"
	"io"
	"os"
	"path"
	"strings"

	"golang.org/x/term"
)

// dialogue reads lines from a terminal, with history (arrow keys) and completion (Tab), until exit, Ctrl-D or Ctrl-C.
func (s *session) dialogue(in *os.File, out io.Writer) (err error) {
	old, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), old)) }()
	t := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, out}, ">> ")
	s.out = t
	t.AutoCompleteCallback = func(line string, pos int, key rune) (string, int, bool) {
		if key != '\t' {
			return "", 0, false
		}
		done, choice := s.complete(line[:pos])
		if len(choice) > 1 && done == line[:pos] {
			s.columns(choice)
		}
		return done + line[pos:], len(done), true
	}
	s.println("[ Kafka Metadata Shell ]")
	for !s.over {
		if width, height, err := term.GetSize(int(in.Fd())); err == nil && width > 0 {
			s.width = width
			if err := t.SetSize(width, height); err != nil {
				return err
			}
		}
		line, err := t.ReadLine()
		if errors.Is(err, io.EOF) {
			_, err := io.WriteString(out, "\r\n") // past the prompt, not before another one
			return err
		}
		if err != nil && !errors.Is(err, term.ErrPasteIndicator) {
			return err
		}
		s.line(line)
	}
	return nil
}

// complete adds to a line what all choices for its last word have in common.
func (s *session) complete(line string) (done string, choice []string) {
	start := strings.LastIndexAny(line, " \t") + 1
	before, word := line[:start], line[start:]
	var ends []string // what follows the name
	dir := ""
	if strings.TrimSpace(before) == "" {
		for _, c := range commands() {
			if strings.HasPrefix(c.name, word) {
				choice, ends = append(choice, c.name), append(ends, " ")
			}
		}
	} else {
		dir, word = path.Split(word)
		for _, m := range s.find(dir) {
			for _, name := range m.node.names() {
				if !strings.HasPrefix(name, word) {
					continue
				}
				end := "/"
				if m.node.children[name].text != nil {
					end = " "
				}
				choice, ends = append(choice, name), append(ends, end)
			}
		}
	}
	switch len(choice) {
	case 0:
		return line, nil
	case 1:
		return before + dir + choice[0] + ends[0], choice
	}
	common := choice[0]
	for _, c := range choice {
		for !strings.HasPrefix(c, common) {
			common = common[:len(common)-1]
		}
	}
	return before + dir + common, choice
}
