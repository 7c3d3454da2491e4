package liverestore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/addon/mirror/cutover"
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func TestOnlyThePointsOffsetsCompleteAPartition(t *testing.T) {
	l := backup.Log{Start: 5, State: backup.State{End: 9, Open: make([]backup.Transaction, 1)}}
	for name, test := range map[string]struct {
		status          *mirror.Status
		complete, fails bool
	}{
		"whole":             {status: &mirror.Status{Start: 5, End: 10}, complete: true},
		"unreported":        {},
		"from a past epoch": {status: &mirror.Status{Start: 5, End: 10, LeaderEpoch: -1}},
		"without its abort": {status: &mirror.Status{Start: 5, End: 9}},
		"not trimmed yet":   {status: &mirror.Status{End: 10}},
		"without its head":  {status: &mirror.Status{Start: 6, End: 10}, fails: true},
		"too long":          {status: &mirror.Status{Start: 5, End: 11}, fails: true},
		"stopped":           {status: &mirror.Status{Stop: mirror.Problem{Cause: mirror.Diverged}}, fails: true},
	} {
		c := copyState{partitions: map[string][]int32{}}
		err := c.add(survey.Topic{Mirror: new(mirror.Topic)}, survey.Partition{Status: test.status}, l)
		if (c.incomplete == 0) != test.complete || (err != nil) != test.fails {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

type fixedCluster struct {
	cutover.Cluster
	topic survey.Topic
}

func (c fixedCluster) Read(context.Context) (*survey.View, error) {
	return &survey.View{Topics: []survey.Topic{c.topic}}, nil
}

func TestAFailoverNeverSeesAShortTopicAsDone(t *testing.T) {
	source := &backup.Topic{Logs: []backup.Log{{State: backup.State{End: 2}}}}
	for end, stops := range map[int64]bool{1: true, 2: false} {
		ctx, stop := context.WithCancelCause(t.Context())
		topic := survey.Topic{Name: "t", Partitions: []survey.Partition{{Status: &mirror.Status{Done: true, End: end}}}}
		_, err := guardedCluster{fixedCluster{topic: topic}, target{Name: "t", Source: source}, stop}.Read(ctx)
		if (err != nil) != stops || (ctx.Err() != nil) != stops {
			t.Errorf("at offset %d: %v, %v", end, err, ctx.Err())
		}
	}
}

func TestFailoversAreNoRefusals(t *testing.T) {
	for code, want := range map[*kerr.Error]bool{
		kerr.PolicyViolation: true, kerr.ClusterAuthorizationFailed: true,
		kerr.NotController: false, kerr.UnknownTopicID: false, kerr.InvalidUpdateVersion: false,
	} {
		for _, err := range []error{code, client.Refused(code.Code, nil), &survey.Refusal{Code: code.Code}} {
			if isRefusal(fmt.Errorf("wrapped: %w", err)) != want {
				t.Errorf("%s as %T: want %v", code.Message, err, want)
			}
		}
	}
}

func TestAdvertisedAddress(t *testing.T) {
	for _, test := range []struct{ flag, bound, want string }{
		{"", "::", "local 7"},
		{"", "::1", "::1 7"},
		{"gateway:9", "0.0.0.0", "gateway 9"},
		{"gateway", "::", ""},
		{":9", "::", ""},
		{"gateway:70000", "::", ""},
	} {
		host, port, err := chooseAdvertised(test.flag, &net.TCPAddr{IP: net.ParseIP(test.bound), Port: 7}, "local")
		if (err != nil) != (test.want == "") || (err == nil && fmt.Sprint(host, " ", port) != test.want) {
			t.Errorf("%+v: %s, %d, %v", test, host, port, err)
		}
	}
}

func TestOnlyADateChoosesTheSamePointAgain(t *testing.T) {
	for text, want := range map[string]bool{"": false, "15m": false, "2026-01-31T14:00:00Z": true} {
		if IsFixedTime(text) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func TestADefaultMustHoldOnEveryBroker(t *testing.T) {
	c := restoreplan.Cluster{Defaults: map[string]string{}}
	for _, next := range []struct {
		broker client.ConfigValues
		want   string
	}{
		{client.ConfigValues{"log.retention.hours": "1"}, "3600000"},
		{client.ConfigValues{"log.retention.hours": "168", "log.retention.minutes": "60"}, "3600000"},
		{client.ConfigValues{"log.retention.hours": "1", "log.retention.ms": "5"}, ""},
		{client.ConfigValues{"log.retention.hours": "1"}, ""},
	} {
		addDefaults(&c, next.broker)
		if got := c.Defaults[restoreplan.KeyAge]; got != next.want {
			t.Errorf("after %+v: %q", next, got)
		}
	}
}

func TestOnlyTheDisksOfACopyPauseIt(t *testing.T) {
	d := disks{1: {Dirs: []kmsg.DescribeLogDirsResponseDir{
		{Dir: "/full", TotalBytes: 100 << 20, UsableBytes: 9 << 20},
		{Dir: "/used", TotalBytes: 100 << 20, UsableBytes: 40 << 20, Topics: []kmsg.DescribeLogDirsResponseDirTopic{
			{Topic: "t", Partitions: make([]kmsg.DescribeLogDirsResponseDirTopicPartition, 1)},
		}},
	}}}
	for want, ids := range map[int64][]int32{25 << 20: {0}, 0: {0, 1}} {
		w := diskWatch{disks: d}
		if room, name := w.findRoom(map[string][]int32{"t": ids}, false); room != want {
			t.Errorf("the partitions %v have %d bytes on %s, want %d", ids, room, name, want)
		}
	}
}

func TestACopyTakesOnlyOneTenthOfATightDisk(t *testing.T) {
	var w diskWatch
	for _, step := range []struct{ free, room int64 }{{900, 90}, {820, 10}, {810, 0}, {1000, 100}} {
		dir := kmsg.DescribeLogDirsResponseDir{TotalBytes: 20 << 30, UsableBytes: step.free << 20}
		w.update(disks{1: {Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}})
		if room, _ := w.findRoom(map[string][]int32{"t": {0}}, false); room != step.room<<20 {
			t.Errorf("%+v: got %d bytes", step, room)
		}
	}
}

func TestADenialGetsAHintUnlessItHasOne(t *testing.T) {
	denial := fmt.Errorf("finish: %w", client.Refused(kerr.ClusterAuthorizationFailed.Code, nil))
	for _, test := range []struct {
		err  error
		want string
	}{
		{adviseOnRights(denial), "a restore needs"},
		{adviseOnRights(cli.Failf("refused"), kerr.PolicyViolation, denial), "a restore needs"},
		{adviseOnRights(withHint(denial, "log in")), "log in"},
		{adviseOnRights(cli.Failf("other")), ""},
	} {
		failure, _ := errors.AsType[*cli.Failure](test.err)
		if failure == nil || !strings.HasPrefix(failure.Hint, test.want) || (test.want == "" && failure.Hint != "") {
			t.Errorf("got %+v, want the hint %q", failure, test.want)
		}
	}
}

func TestUnknownSubscriptionsCountOnlyForTheOldName(t *testing.T) {
	rebalancing := &group.Status{Members: make([]group.Member, 1)}
	if !mayRead(rebalancing, false, "t", false) || mayRead(rebalancing, false, "copy", true) {
		t.Error("want a reader of t, and none of the copy")
	}
}

func TestAShareGroupMayAwaitItsOldTopic(t *testing.T) {
	other := &group.Status{Members: []group.Member{{Subscription: &group.Subscription{Topics: []string{"other"}}}}}
	if mayRead(other, false, "t", false) || !mayRead(other, true, "t", false) || mayRead(other, true, "copy", true) {
		t.Error("want only the share group as a reader, and only of t")
	}
}
