package mirror

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

func TestAlternatives(t *testing.T) {
	for list, want := range map[string]string{"": "", "a, b.*": "a|b.*", "a{1,2},[x,y]": "a{1,2}|[x,y]", `a\,b,\[,c\`: `a\,b|\[|c\`} {
		if got := Alternatives(list); got != want {
			t.Errorf("%s became %s, want %s", list, got, want)
		}
	}
}

func FuzzAlternatives(f *testing.F) {
	f.Add(`a{1,2},\,[`)
	f.Fuzz(func(t *testing.T, list string) {
		got := Alternatives(list)
		if len(got) > len(list) || !strings.Contains(list, ",") && got != strings.TrimSpace(list) {
			t.Errorf("%q became %q", list, got)
		}
	})
}

func newSession(o Options) (*session, *strings.Builder) {
	var out strings.Builder
	return &session{Session: &short.Session{Env: &cli.Env{Name: "weir mirror", Stdout: &out, Stderr: &out}}, o: o, view: &survey.View{}}, &out
}

func TestPromotionFailsIfTheSourceHasMore(t *testing.T) {
	s, out := newSession(Options{Action: Promote})
	err := s.showEnd(&mirror.Link{Name: "dr"}, cutover.Report{
		Topics: []cutover.TopicReport{{Name: "late", State: mirror.Ended, Overrun: 2}},
	}, s.leftOut(mirror.LinkStatus{Denied: []string{"secret"}}))
	if err == nil || !strings.Contains(out.String(), "late: the source got 2 records") || !strings.Contains(out.String(), "secret: the link selects it") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestRemoteTailNeedsConsent(t *testing.T) {
	for _, consent := range []bool{false, true} {
		s, _ := newSession(Options{DropWithoutCopy: consent})
		if err := s.checkTails([]tail{{topic: "a"}, {topic: "b", onlyRemote: true}}); (err == nil) != consent {
			t.Errorf("with consent=%t: %v", consent, err)
		}
	}
}

func TestNoLinkIsStoredWhileABrokerCannotMirror(t *testing.T) {
	s, _ := newSession(Options{})
	s.view.Brokers = []survey.Broker{{ID: 1, CanMirror: true}, {ID: 2}}
	if err := s.storeLink(t.Context(), mirror.Link{}); err == nil || !strings.HasSuffix(err.Error(), "write to the copies: 2") {
		t.Error(err)
	}
}

func TestPromotionNeedsEverySelectedTopic(t *testing.T) {
	failed := mirror.Progress{Problem: mirror.Problem{Cause: mirror.Failed, Message: "too few brokers"}}
	for name, test := range map[string]struct {
		status  mirror.LinkStatus
		refused bool
	}{
		"a name that is taken":        {mirror.LinkStatus{Matched: 2, Conflicts: []string{"b"}}, true},
		"no rights":                   {mirror.LinkStatus{Matched: 2, Denied: []string{"b"}}, true},
		"a creation that fails":       {mirror.LinkStatus{Matched: 2, Topics: failed}, true},
		"no rights for a mirror":      {mirror.LinkStatus{Matched: 1, Denied: []string{"a"}}, false},
		"a failure with all mirrored": {mirror.LinkStatus{Matched: 1, Topics: failed}, false},
	} {
		s, _ := newSession(Options{Action: Promote, Name: "dr"})
		s.view.Topics = []survey.Topic{{Name: "a", Mirror: &mirror.Topic{Link: "dr", State: mirror.Mirroring}}}
		s.view.Links = map[string]mirror.LinkStatus{"dr": test.status}
		if err := s.checkPromotion(&mirror.Link{Name: "dr"}); (err != nil) != test.refused {
			t.Errorf("%s: %v", name, err)
		}
		s.o.Topics = new("a")
		if err := s.checkPromotion(&mirror.Link{Name: "dr"}); err != nil {
			t.Errorf("%s, with --topics: %v", name, err)
		}
	}
}

func TestPrincipalWithoutTypeIsNoted(t *testing.T) {
	for pattern, want := range map[string]int{"": 0, ".*": 0, "User:app": 0, "app-.*": 1} {
		link := mirror.Link{Name: "dr", Counter: 1, ACLs: pattern}
		if err := link.Compile(); err != nil {
			t.Fatal(err)
		}
		if notes := selectionNotes(&link, nil); len(notes) != want {
			t.Errorf("%q: %q", pattern, notes)
		}
	}
}

func TestFailoverSoonAfterARejoinWarnsOfSkippedInputs(t *testing.T) {
	for recoveredMs, warns := range map[int64]bool{0: true, 1000: true, 2000: false} {
		s, out := newSession(Options{Action: Failover, Name: "dr"})
		s.view.Topics = []survey.Topic{{Name: "results", Mirror: &mirror.Topic{State: mirror.Mirroring, SinceMs: 2000, Starts: []mirror.Cut{{}}}}}
		s.view.Links = map[string]mirror.LinkStatus{"dr": {Recovered: map[uuid.UUID]int64{{}: recoveredMs}}}
		s.reportLosses(cutover.Preview(s.view, "dr", s.view.Topics), "are")
		if strings.Contains(out.String(), "may skip inputs") != warns {
			t.Errorf("recovered from the rejoin at %d: %s", recoveredMs, out)
		}
	}
}

func TestRightsAreSuspectedOnlyAfterTheGroupsWereRead(t *testing.T) {
	for _, pending := range []bool{false, true} {
		s, out := newSession(Options{})
		status := mirror.LinkStatus{GroupsPending: pending}
		s.view.Links = map[string]mirror.LinkStatus{"dr": status}
		s.reportGroups(&mirror.Link{Name: "dr", Groups: "billing"}, status)
		if strings.Contains(out.String(), "DESCRIBE") == pending || strings.Contains(out.String(), "yet") != pending {
			t.Errorf("pending=%t: %s", pending, out)
		}
	}
}

func TestFailoverAsksOnlyAboutSurprises(t *testing.T) {
	down, denied := mirror.Problem{Cause: mirror.Unreachable}, mirror.Problem{Cause: mirror.Denied}
	diverged := mirror.Status{Stop: mirror.Problem{Cause: mirror.Diverged}}
	for name, c := range map[string]struct {
		link      mirror.LinkStatus
		partition mirror.Status
		state     mirror.State
		asks      bool
	}{
		"a rehearsal":         {},
		"a lost source":       {link: mirror.LinkStatus{Problem: down}, partition: mirror.Status{Retry: down}},
		"an interrupted one":  {partition: diverged, state: mirror.Stopping},
		"a stopped partition": {link: mirror.LinkStatus{Problem: down}, partition: diverged, asks: true},
		"a refused link":      {link: mirror.LinkStatus{Problem: denied}, asks: true},
		"uncopied groups":     {link: mirror.LinkStatus{Groups: mirror.Progress{Problem: denied}}, asks: true},
		"an unmirrored topic": {link: mirror.LinkStatus{Conflicts: []string{"b"}}, asks: true},
		"a missing head":      {partition: mirror.Status{Start: 3, End: 3}, asks: true},
		"a pause":             {state: mirror.Paused, asks: true},
	} {
		s, out := newSession(Options{Action: Failover, Name: "dr"})
		s.view.Links = map[string]mirror.LinkStatus{"dr": c.link}
		topics := []survey.Topic{{
			Name: "a", Mirror: &mirror.Topic{Link: "dr", State: cmp.Or(c.state, mirror.Mirroring)},
			Partitions: []survey.Partition{{Status: &c.partition}},
		}}
		for _, s.Yes = range []bool{false, true} {
			err := s.confirmFailover(t.Context(), &mirror.Link{Name: "dr"}, topics)
			if (err != nil) != (c.asks && !s.Yes) {
				t.Errorf("%s, with --yes=%t: %v: %s", name, s.Yes, err, out)
			}
		}
	}
}

func TestBacklogCountsOnlyAtASourceThatRespondsAgain(t *testing.T) {
	for name, c := range map[string]struct {
		contactEvery time.Duration
		status       mirror.Status
		state        mirror.State
		want         int64
	}{
		"throttled":         {contactEvery: 2 * time.Second, status: mirror.Status{SourceEnd: 523}, want: 523},
		"caught up":         {contactEvery: 2 * time.Second},
		"lost a moment ago": {contactEvery: time.Hour, status: mirror.Status{SourceEnd: 523}},
		"interrupted":       {contactEvery: time.Second, status: mirror.Status{SourceEnd: 523}, state: mirror.Stopping},
		"unreachable": {
			contactEvery: time.Second,
			status:       mirror.Status{SourceEnd: 523, Retry: mirror.Problem{Cause: mirror.Unreachable}},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			topics := []survey.Topic{{
				Name: "a", Mirror: &mirror.Topic{Link: "dr", State: cmp.Or(c.state, mirror.Mirroring)},
				Partitions: []survey.Partition{{Status: &c.status}},
			}}
			began := time.Now()
			read := func(context.Context) (*survey.View, error) {
				c.status.ContactAgeMs = (time.Since(began) % c.contactEvery).Milliseconds()
				return &survey.View{Topics: topics}, nil
			}
			got, err := awaitLiveBacklog(t.Context(), read, "dr", topics)
			if err != nil || got != c.want || time.Since(began) > recentContact {
				t.Errorf("%s: %d records after %s, want %d: %v", name, got, time.Since(began), c.want, err)
			}
		})
	}
}

func TestOnlyNewDropsNeedConsent(t *testing.T) {
	for tl, asks := range map[tail]bool{{cut: 3, end: 4}: true, {cut: 3, end: 3}: false, {end: 4, begun: true}: false} {
		s, out := newSession(Options{Action: Rejoin})
		s.warnOfDrops([]tail{{cut: 9, end: 2}, tl})
		if err := s.ConfirmIfWarned(t.Context(), "rejoin"); (err != nil) != asks {
			t.Errorf("%+v: %v: %s", tl, err, out)
		}
	}
}
