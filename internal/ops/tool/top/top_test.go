package top

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/cli"
)

// newCrowd returns 200 clients whose long ids differ only at the end. The first is the heaviest.
func newCrowd() load.Load {
	report := traffic.Report{NowMs: 10_000}
	for i := range 200 {
		row := &traffic.Row{}
		row.User, row.Address, row.Library = "shop", "192.168.100.200", "apache-kafka-java 4.4.0"
		row.ID = fmt.Sprintf("counter-e45658e4-b58a-42c6-be88-8882054274e9-StreamThread-1-consumer-%03d", i)
		row.Now = traffic.Counts{Requests: 1000, BusyNanos: int64(200-i) * 1e6}
		if i == 150 {
			row.Now.Add(traffic.Counts{Errors: 1, ErrorCode: traffic.ConnectionClosed})
			row.Now.Add(traffic.Counts{Errors: 29, ErrorCode: kerr.PolicyViolation.Code})
			row.Now.Add(traffic.Counts{Errors: 10, ErrorCode: kerr.NotController.Code})
		}
		report.Rows = append(report.Rows, row)
	}
	return load.Load{
		Reports:    map[int32]traffic.Report{1: report},
		Unmeasured: []load.Unmeasured{{Broker: 2, Cause: errors.New("it is down")}},
	}
}

func TestScreenFitsWindow(t *testing.T) {
	for _, c := range []struct {
		window
		Options
		want []string
	}{
		{window{80, 24}, Options{By: "client", Limit: 20}, []string{"-000 ", "BUSY", "MOSTLY", "(182 more)", "wider"}},
		{window{80, 24}, Options{By: "client"}, []string{"-000 ", "(182 more)"}},
		{window{80, 24}, Options{By: "client", Limit: 2}, []string{"(198 more)"}},
		{window{30, 10}, Options{By: "client", Limit: 20}, []string{"counter-"}},
		{window{80, 24}, Options{By: "client", Limit: 20, Errors: true}, []string{"-150 ", "4.0 POLICY_VIOLATION"}},
		{window{45, 24}, Options{By: "address", Limit: 20}, []string{"192.168.100.200"}},
		{window{45, 24}, Options{By: "user", Limit: 20, Changed: true}, []string{"CHANGE"}},
		{window{20, 24}, Options{By: "topic", Limit: 20}, []string{"IN/S"}},
		{window{math.MaxInt, math.MaxInt}, Options{By: "client"}, []string{"title\n\n", "consumer-199 ", "LIBRARY"}},
	} {
		lines, err := c.layOut("title", newCrowd(), c.Options)
		if err != nil {
			t.Fatal(err)
		}
		screen := strings.Join(lines, "\n")
		if len(lines) >= c.height || slices.ContainsFunc(lines, c.isTooWide) {
			t.Errorf("%+v: the screen does not fit:\n%s", c, screen)
		}
		for _, want := range c.want {
			if !strings.Contains(screen, want) {
				t.Errorf("%+v: %q is missing:\n%s", c, want, screen)
			}
		}
	}
}

func TestOffendersBeyondLimitAreCounted(t *testing.T) {
	all := slices.Repeat([]traffic.Offender{{Refused: 1, Stored: 2}}, 5)
	if got := fmt.Sprint(tabulateOffenders(all, 2, false).Rows[2:]); got != "[[(3 more) - - 3 6 - - - -]]" {
		t.Errorf("the rows after the limit are %s", got)
	}
	whole, data := tabulateOffenders(all, 5, false), tabulateOffenders(all, 2, true)
	if len(whole.Rows) != 5 || len(data.Rows) != 2 {
		t.Errorf("got the rows %v, and as data %v", whole.Rows, data.Rows)
	}
}

func TestDenialNamesRight(t *testing.T) {
	for cause, wantsHint := range map[error]bool{kerr.ClusterAuthorizationFailed: true, load.ErrNoReport: false} {
		var failure *cli.Failure
		err := explainUnmeasured(load.Unmeasured{Broker: 1, Cause: cause})
		if !errors.As(err, &failure) || strings.Contains(failure.Hint, "DESCRIBE_CONFIGS") != wantsHint {
			t.Errorf("%v: got %#v", cause, err)
		}
	}
}
