package agreement

import (
	"context"
	"html"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/ops/cli"
	"weir/internal/ops/console"
	consoleconnect "weir/internal/ops/console/connect"
	"weir/internal/ops/console/pagetest"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

// outcome is how far a change gets without consent.
type outcome string

const (
	refuses  outcome = "refuses"
	asks     outcome = "asks" // for --yes, or for a typed name
	proceeds outcome = "proceeds"
)

// row is one change in one situation, as a form and as a command. Besides what it lists, the page must show each
// warning that the command prints.
type row struct {
	path, name string
	cluster    []weirtest.Option // each row has a cluster of its own
	prepare    func(*scene)      // may be nil
	form       []string          // names and values
	command    shorttest.Command // runs after the preview, without a terminal or --yes
	want       outcome
	says       []string // patterns that both match
	omits      []string // patterns that neither matches
	// isKafkaTool says that the command never asks, as its counterpart in Apache Kafka does not.
	isKafkaTool bool

	// compare replaces all of the above but path and name, for a change that needs another kind of cluster.
	compare func(*testing.T)
}

// scene is a row's cluster.
type scene struct {
	*shorttest.Cluster
	t       *testing.T
	nodes   *weirtest.Cluster
	console *pagetest.Console
}

// listRows returns the table. Each area has its rows in a file of its own.
func listRows() []row {
	return slices.Concat(
		listTopicRows(),
		listSettingRows(),
		listGroupRows(),
		listOtherRows(),
		listBrokerRows(),

		listFormRows(),
	)
}

// withoutCommand says why some changes have no row.
var withoutCommand = map[string]string{
	"/overview/demo":  "only the demo's page controls its processes",
	"/connect/change": "Kafka Connect has no command",
}

func TestEveryChangeHasARow(t *testing.T) {
	router := web.NewRouter(web.Options{Logger: slog.New(slog.DiscardHandler)})
	console.Register(router, new(consoleconnect.Client))
	rows := listRows()
	for _, path := range router.ChangePaths() {
		hasRow := slices.ContainsFunc(rows, func(r row) bool { return r.path == path })
		if !hasRow && withoutCommand[path] == "" {
			t.Errorf("no row compares %s with its command", path)
		}
	}
	for path := range withoutCommand {
		if !slices.Contains(router.ChangePaths(), path) {
			t.Errorf("%s is not a change", path)
		}
	}
}

func TestConsoleShowsWhatTheCommandWould(t *testing.T) {
	for _, r := range listRows() {
		t.Run(strings.TrimPrefix(r.path, "/")+"/"+r.name, func(t *testing.T) {
			t.Parallel()
			if r.compare != nil {
				r.compare(t)
				return
			}
			r.check(startScene(t, r.cluster...))
		})
	}
}

func startScene(t *testing.T, options ...weirtest.Option) *scene {
	small := []weirtest.Option{
		weirtest.Setting("offsets.topic.num.partitions", "1"),
		weirtest.Setting("transaction.state.log.num.partitions", "1"),
		weirtest.Setting("group.initial.rebalance.delay.ms", "0"),
	}
	nodes := weirtest.Start(t, append(small, options...)...)
	return &scene{
		Cluster: shorttest.Connect(t, nodes.Bootstrap()), t: t, nodes: nodes,
		console: pagetest.New(t, nodes.Bootstrap(), func(r *web.Router) { console.Register(r, nil) }),
	}
}

// answer is what one side makes of a change.
type answer struct {
	outcome outcome
	text    string
}

func (r row) check(s *scene) {
	if r.prepare != nil {
		r.prepare(s)
	}
	page := s.preview(r.path, r.form...)
	printed, warnings := s.run(r.command)
	if r.isKafkaTool && printed.outcome == proceeds && r.want == asks {
		printed.outcome = asks
	}
	for side, got := range map[string]answer{"console": page, "command": printed} {
		if got.outcome != r.want {
			s.t.Errorf("the %s %s, want that it %s: %s", side, got.outcome, r.want, got.text)
		}
		for _, pattern := range slices.Concat(r.says, r.omits) {
			isWanted := slices.Contains(r.says, pattern)
			if regexp.MustCompile("(?i)"+pattern).MatchString(got.text) != isWanted {
				s.t.Errorf("the %s matches %q: %t, want %t: %s", side, pattern, !isWanted, isWanted, got.text)
			}
		}
	}
	for _, warning := range warnings {
		if !strings.Contains(strings.ToLower(page.text), strings.ToLower(warning)) {
			s.t.Errorf("the console lacks the warning %q: %s", warning, page.text)
		}
	}
}

var tag = regexp.MustCompile(`<[^>]*>`)

func squeeze(text string) string { return strings.Join(strings.Fields(text), " ") }

func (s *scene) preview(path string, form ...string) answer {
	page := s.console.Post(path, form...)
	text := squeeze(html.UnescapeString(tag.ReplaceAllString(page, " ")))
	switch {
	case strings.Contains(page, `name="`+ui.ConfirmField+`"`):
		return answer{asks, text}
	case strings.Contains(page, `action="/change"`):
		return answer{proceeds, text}
	case strings.Contains(text, "The request failed"):
		s.t.Errorf("the console blames the cluster: %s", text)
	}
	return answer{refuses, text}
}

func (s *scene) run(command shorttest.Command) (_ answer, warnings []string) {
	var stdout strings.Builder
	stderr, code := shorttest.Run(s.t.Context(), nil, &stdout, func(ctx context.Context, e *cli.Env) error {
		return command(ctx, &short.Session{Env: e, Client: s.Client})
	})
	for line := range strings.Lines(stderr) {
		if warning, ok := strings.CutPrefix(line, "Warning: "); ok {
			warnings = append(warnings, squeeze(warning))
		}
	}
	text := squeeze(stdout.String() + stderr)
	switch {
	case code == 0:
		return answer{proceeds, text}, warnings
	case strings.Contains(text, "add --yes"):
		return answer{asks, text}, warnings
	}
	return answer{refuses, text}, warnings
}
