package shell

import (
	"context"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/cli"
)

var syntax = cli.Argparse{
	About: "Shows the state of a cluster, as a file of its metadata log holds it, as folders and files. Without a command it is a dialogue.",
	Flags: []cli.Flag{
		{Long: "snapshot", Short: "s", Value: "SNAPSHOT", Required: true,
			Help: "a .checkpoint or .log of __cluster_metadata-0, or a log directory: then the newest state in it"},
	},
	Rest: "command",
	Examples: []string{
		"--snapshot /var/lib/kafka",
		"--snapshot __cluster_metadata-0/00000000000000000000.log tree image/topics/byName/orders",
		"--snapshot /var/lib/kafka cat image/cluster/brokers/*",
	},
}

// Command is kafka-metadata-shell.
func Command() cli.Command {
	return cli.Command{Name: "metadata-shell", About: "Browse a cluster's metadata as a file tree", Syntax: &syntax, Run: run}
}

func run(ctx context.Context, e *cli.Env, args []string) error {
	syntax := syntax // Parse notes the name in it
	p, err := syntax.Parse(e, args)
	if err != nil {
		return err
	}
	img, err := load(p.Value("snapshot"))
	if err != nil {
		return err
	}
	s := &session{root: build(img, e.Version, commit()), out: e.Stdout}
	defer func() {
		if s.failed && (!s.talk || !e.Dialogue) { // a typing mistake at the prompt is no failure of the session
			e.MarkFailed()
		}
	}()
	if len(p.Rest) > 0 {
		s.do(p.Rest)
		return nil
	}
	s.talk = true
	if in, ok := e.Stdin.(*os.File); ok && e.Dialogue {
		return s.dialogue(in, e.Stdout)
	}
	in, feed := io.Pipe() // unlike standard input, a pipe can be interrupted
	defer in.Close()
	go func() {
		_, err := io.Copy(feed, e.Stdin)
		feed.CloseWithError(err)
	}()
	defer context.AfterFunc(ctx, func() { feed.CloseWithError(ctx.Err()) })()
	lines := textfile.NewScanner(in)
	for !s.over && ctx.Err() == nil && lines.Scan() {
		s.line(lines.Text())
	}
	return lines.Err()
}

// line executes what was typed.
func (s *session) line(text string) {
	words := words(text)
	if len(words) == 0 {
		return
	}
	s.lines = append(s.lines, strings.TrimSpace(text))
	s.do(words)
}

// words splits at blanks that no quotes enclose.
func words(line string) []string {
	var out []string
	word, quote, open := "", rune(0), false
	for _, r := range line {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote, open = r, true
		case quote == 0 && (r == ' ' || r == '\t'):
			if open {
				out = append(out, word)
			}
			word, open = "", false
		default:
			word, open = word+string(r), true
		}
	}
	if open {
		out = append(out, word)
	}
	return out
}

// commit is what the binary was built from, as far as it knows.
func commit() string {
	info, _ := debug.ReadBuildInfo()
	if info != nil {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value[:min(len(s.Value), 16)]
			}
		}
	}
	return "unknown"
}
