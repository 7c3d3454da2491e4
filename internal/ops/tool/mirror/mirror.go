// Package mirror is weir mirror. The decisions of a cutover are in mirror/cutover.
//
//	mirror.go   the options, and what all actions share
//	link.go     --create, --alter and --delete
//	show.go     --list and --describe
//	pause.go    --pause and --resume
//	end.go      --promote, --failover and --cancel
//	consent.go  the surprises about which --failover, --reverse and --rejoin ask
//	advice.go   the likely mistakes behind a result
//	schemas.go  the refusals of a link that lacks the source's schemas
//	reverse.go  --reverse
//	rejoin.go   --rejoin
//	quiet.go    the check that topics are not written before they are truncated
package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/poll"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Action is what a run does. It is also the name of its flag.
type Action string

// The actions.
const (
	Create   Action = "create"
	List     Action = "list"
	Describe Action = "describe"
	Alter    Action = "alter"
	Pause    Action = "pause"
	Resume   Action = "resume"
	Promote  Action = "promote"
	Failover Action = "failover"
	Reverse  Action = "reverse"
	Rejoin   Action = "rejoin"
	Delete   Action = "delete"
)

// Options are the flags. A nil one was not given.
type Options struct {
	Action Action
	Name   string

	Source, SourceConfig  *string
	Topics, ExcludeTopics *string
	Groups, ExcludeGroups *string
	ACLs                  *string
	Throttle              *int64

	Execute, Cancel, AcceptGaps bool
	DropWithoutCopy             bool
	Yes                         bool // accept the warnings
	Quiet                       time.Duration
	Timeout                     time.Duration // 0 for none
	Output                      cli.Format
}

const (
	pollInterval = 20 * time.Millisecond
	// A cutover does not wait long for a broker's report, because its next reading can use it. Other actions read only once.
	cutoverWait = 250 * time.Millisecond
	reportWait  = 5 * time.Second
)

// session is one run.
type session struct {
	*short.Session
	o      Options
	reader *survey.Reader
	view   *survey.View // the latest
}

// Run carries out an action on the cluster that has, or gets, the mirrors.
func Run(ctx context.Context, e *cli.Env, cluster client.Options, o Options) error {
	c, err := client.Connect(cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	reading := admin.MirrorOptions(c, reportWait)
	reading.FailedOver = o.Action == Failover
	s := &session{Session: &short.Session{Env: e, Client: c, Output: o.Output, Yes: o.Yes}, o: o}
	s.reader = survey.NewReader(reading)
	if o.Execute && (o.Action == Promote || o.Action == Failover) {
		reading.Wait = cutoverWait
	}
	polling := survey.NewReader(reading)
	if o.Yes || o.Action != Failover { // otherwise, a slow broker's report may hold a reason to ask
		s.reader = polling
	}
	if err = s.read(ctx); err == nil {
		s.reader = polling
		act := map[Action]func(context.Context) error{
			Create: s.create, List: s.list, Describe: s.describe, Alter: s.alter, Pause: s.pause, Resume: s.resume,
			Promote: s.end, Failover: s.end, Reverse: s.reverse, Rejoin: s.rejoin, Delete: s.delete,
		}[o.Action]
		err = s.RunChange(ctx, !o.Execute, func() error {
			if !slices.Contains([]Action{Promote, Failover, Reverse, Rejoin, Resume}, o.Action) {
				s.MarkReport() // the others print the state of links, if anything
			}
			return act(ctx)
		})
	}
	switch {
	case errors.Is(err, survey.ErrUnsupported):
		return withHint(err, "--bootstrap-server names the cluster that gets the copy, and all its brokers must run a Weir that has weir mirror")
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return withHint(err, "showing mirrors needs DESCRIBE_CONFIGS on the cluster, and changing them needs ALTER_CONFIGS too")
	case errors.Is(err, kerr.InvalidUpdateVersion):
		return withHint(err, "the link or one of its topics was changed meanwhile; run the command again")
	}
	return err
}

func withHint(err error, hint string) error {
	return &cli.Failure{Text: err.Error(), Hint: hint, Code: 1}
}

func (s *session) read(ctx context.Context) error {
	v, err := s.reader.Read(ctx)
	if err == nil {
		s.view = v
	}
	return err
}

// withTimeout limits the waiting of an action.
func (s *session) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.o.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, s.o.Timeout, fmt.Errorf("the timeout of %s has passed", s.o.Timeout))
}

// await reads the cluster until done holds for s.view. It retries while the cluster does not respond.
func (s *session) await(ctx context.Context, done func() bool) error {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	return poll.Until(ctx, time.Second, func() (bool, error) {
		err := s.read(ctx)
		if survey.IsFinal(err) {
			return false, err
		}
		return err == nil && done(), nil
	})
}

// link returns the link that --name names.
func (s *session) link() (*mirror.Link, error) {
	if link := s.view.State.Link(s.o.Name); link != nil {
		return link, nil
	}
	var known []string
	for link := range s.view.State.Links() {
		known = append(known, link.Name)
	}
	return nil, short.NotFound("link", s.o.Name, known, "weir mirror --list shows the links; they are on the cluster that has the copies")
}

// selectTopics returns the link, those of its topics that --topics selects, and that selection, which is nil without the flag.
func (s *session) selectTopics() (*mirror.Link, []survey.Topic, func(string) bool, error) {
	link, err := s.link()
	if err != nil {
		return nil, nil, nil, err
	}
	topics := s.view.Mirrors(s.o.Name)
	if s.o.Topics == nil {
		return link, topics, nil, nil
	}
	selection := mirror.Link{Name: s.o.Name, Counter: 1, Topics: client.QuoteNames(Alternatives(*s.o.Topics))}
	if err := compile(&selection); err != nil {
		return nil, nil, nil, err
	}
	topics = slices.DeleteFunc(topics, func(t survey.Topic) bool { return !selection.MatchesTopic(t.Name) })
	if len(topics) == 0 {
		return nil, nil, nil, cli.Failf("--topics %s matches no topic of link %s", cli.Quote(*s.o.Topics), s.o.Name)
	}
	return link, topics, selection.MatchesTopic, nil
}

func compile(link *mirror.Link) error {
	err := link.Compile()
	if err != nil && mirror.CheckName(link.Name) == nil {
		return withHint(err, "a pattern is a regular expression for whole names, such as 'orders.*' or '.*'; commas separate several")
	}
	return err
}

// Alternatives turns a list of patterns into one.
func Alternatives(list string) string { return strings.Join(SplitPatterns(list), "|") }

// SplitPatterns splits a list at each comma that is neither within braces or brackets, nor after a backslash.
func SplitPatterns(list string) []string {
	var patterns []string
	start, enclosed := 0, false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '\\':
			i++
		case c == '{' || c == '[' || c == '}' || c == ']':
			enclosed = c == '{' || c == '['
		case c == ',' && !enclosed:
			patterns, start = append(patterns, strings.TrimSpace(list[start:i])), i+1
		}
	}
	return append(patterns, strings.TrimSpace(list[start:]))
}

// announcePreview says so, and returns true, if the action lacks --execute.
func (s *session) announcePreview(what string) bool {
	if s.AnnounceCluster(); !s.o.Execute {
		s.Hint("nothing was changed; add --execute to %s", what)
	}
	return !s.o.Execute
}

// durationCell returns a cell for milliseconds that are negative if unknown: a number in JSON, and otherwise text.
func (s *session) durationCell(ms int64) any {
	if ms < 0 || s.IsData() {
		return short.Number(ms)
	}
	return (time.Duration(ms) * time.Millisecond).Round(100 * time.Millisecond).String()
}

// markUnknown replaces the cell of an unknown figure with a word, except in data, where it stays null.
func (s *session) markUnknown(cell any, isUnknown bool) any {
	if isUnknown && !s.IsData() {
		return "unknown"
	}
	return cell
}

// durationColumn names a column of durations.
func (s *session) durationColumn(name string) string {
	if s.IsData() {
		return name + "Ms"
	}
	return name
}

// optional returns a cell that is empty for "".
func optional(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// warnOfFirst prints the first lines of many.
func (s *session) warnOfFirst(lines []string) {
	const shown = 10
	for _, line := range lines[:min(shown, len(lines))] {
		s.Errorf("%s", line)
	}
	if len(lines) > shown {
		s.Errorf("and %d more", len(lines)-shown)
	}
}
