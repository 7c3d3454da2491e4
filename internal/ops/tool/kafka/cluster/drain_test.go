package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
	"weir/internal/ops/tool/internal/short/shorttest"
	"weir/weirtest"
)

func forBroker(id int32, run func(context.Context, *short.Session, int32) error) shorttest.Command {
	return func(ctx context.Context, s *short.Session) error { return run(ctx, s, id) }
}

func TestDrainAndReturn(t *testing.T) {
	nodes := weirtest.Start(t, weirtest.Nodes(3), weirtest.Topic("t", 3))
	silent, err := net.Listen("tcp", "127.0.0.1:0") // a bootstrap server that never responds
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c := shorttest.Connect(t, silent.Addr().String()+","+nodes.Node(3).Addr())
	direct := shorttest.Connect(t, nodes.Node(1).Addr())
	plain, asJSON, dry := short.Session{}, short.Session{Output: "json"}, short.Session{DryRun: true}
	drain, undo := forBroker(3, Drain), forBroker(3, Undrain)

	c.Expect(plain, forBroker(9, Drain), 1, `there is no broker 9; the brokers are 1, 2, 3`)
	c.Expect(plain, forBroker(9, Undrain), 1, `there is no broker 9`)
	c.Await(dry, drain, 0, `leads 1 partition, and hands over 1\..* of 3 partitions.*one copy fewer.*Dry run`)
	c.Expect(shorttest.Answer("no", nil), drain, 1, `Type yes to drain broker 3: .*Nothing was changed`)
	c.Expect(plain, drain, 1, `one failure fewer.*add --yes`)
	c.Expect(plain, ListDrains, 0, `^No broker is drained`)

	confirmed := short.Session{Output: "json", Yes: true}
	c.Expect(confirmed, drain, 0, `"handsOver": 1.*"kept": \[\].*Broker 3 is drained, and leads no partition`)
	c.Expect(plain, drain, 0, `If clients cannot reach it, stop it too once weir safe-to-stop agrees`)
	c.Expect(shorttest.Answer("no", nil), drain, 0, `already drained`)
	c.Await(plain, ListDrains, 0, `IN-SYNC LAG TREND 3 manual up 0 0 0 keeps-up$`)
	c.Await(asJSON, ListDrains, 0, `"inSync": 0, "lag": 0, "trend": "keeps-up", "catchUpSeconds": null`)
	direct.Await(plain, Brokers, 0, ` up \d+ 3 - 3 \S+ - up 0 3 manual$`)
	direct.Await(asJSON, Brokers, 0, `"state": "up", "leaders": 0, "replicas": 3, "drain": "manual"`)
	direct.Await(asJSON, Health, 1, `"underReplicated": 0, "brokersDrained": \[3\].*broker 3 is drained`)

	c.Expect(plain, shorttest.AfterAWarning(undo), 1, `add --yes to return broker 3`)
	c.Expect(dry, undo, 0, `^Broker 3 would return to service\. Dry run`)
	direct.Expect(plain, func(ctx context.Context, s *short.Session) error {
		return Set(ctx, s, AllBrokers, []string{"weir.auto.drain.enable=true"})
	}, 0, "")
	c.Expect(plain, undo, 0, `no longer drained.*within seconds.*300 s.*may drain it again.*stop no other broker`)
	c.Await(plain, undo, 0, `Broker 3 is not drained`)
	direct.Await(asJSON, Health, 0, `"brokersDrained": \[\]`)
	direct.Await(plain, Brokers, 0, ` up 1 3 -$`)
}

func TestWaitEndsWhenOnlyKeptPartitionsRemain(t *testing.T) {
	movable := admin.Partition{Topic: "t", Leader: 3, Replicas: []int32{3, 1}, InSync: []int32{3, 1}}
	alone := admin.Partition{Topic: "t", ID: 1, Leader: 3, Replicas: []int32{3}, InSync: []int32{3}}
	c := &admin.Cluster{Topics: []admin.Topic{{Name: "t", Partitions: []admin.Partition{movable, alone}}}}
	wait := func() (admin.DrainPreview, error) {
		read := func(context.Context) (*admin.Cluster, error) { return c, nil }
		return awaitHandover(t.Context(), &short.Session{Env: &cli.Env{}}, 3, 0, read)
	}
	if _, err := wait(); err == nil || !strings.HasSuffix(err.Error(), "has yet to hand over 1 partition: t-0") {
		t.Errorf("got %v", err)
	}
	c.Topics[0].Partitions[0].Leader = 1
	if left, err := wait(); err != nil || left.Leads != 1 {
		t.Errorf("got %+v, %v", left, err)
	}
}

func TestListShowsTheLag(t *testing.T) {
	partitions := []admin.Partition{{Topic: "t", Leader: 1, Replicas: []int32{1, 2, 3}, InSync: []int32{1, 2}}}
	c := &admin.Cluster{
		Brokers: []admin.Broker{{ID: 3, State: admin.Up, Drain: "manual"}},
		Topics:  []admin.Topic{{Name: "t", MinInSync: 2, Partitions: partitions}},
	}
	for _, x := range []struct {
		lag           admin.DrainLag
		row, warnings string
	}{
		{row: "0 keeps-up <nil>", warnings: "^$"},
		{
			lag: admin.DrainLag{Behind: partitions, Records: 900, Written: 10, Copied: 40}, row: "900 catches-up 30",
			warnings: "(?s)900 records behind.*about 30 s.*can stop.*stop no other broker.*Not examined: moves",
		},
		{
			lag: admin.DrainLag{Unmeasured: partitions, Err: errors.New("no response")}, row: "<nil> unknown <nil>",
			warnings: `unknown \(no response\)\.\n$`,
		},
	} {
		var out strings.Builder
		s, lags := &short.Session{Env: &cli.Env{Stderr: &out}, Output: "json"}, map[int32]admin.DrainLag{3: x.lag}
		warnOfLags(s, c, lags, racks.Rule{}, []string{"moves"})
		row := strings.TrimSpace(fmt.Sprintln(tabulateDrains(s, c, lags, false).Rows[0][5:]...))
		if row != x.row || !regexp.MustCompile(x.warnings).MatchString(out.String()) {
			t.Errorf("got %q and %q, want %q", row, &out, x.row)
		}
	}
}

func TestPreviewNamesADeadBrokerAndOtherDrains(t *testing.T) {
	brokers := []admin.Broker{{ID: 1, State: admin.Up, Drain: "manual"}, {ID: 2, State: admin.Up}, {ID: 3}}
	if got := strings.Join(describeBrokers(brokers, 1), " "); got != "Broker 1 is already drained." {
		t.Errorf("the drained broker: %q", got)
	}
	got := describeBrokers(brokers, 3)
	if len(got) != 2 || !strings.HasPrefix(got[0], "Broker 3 is down.") || !strings.HasSuffix(got[1], "returned: 1.") {
		t.Errorf("the dead broker: %q", got)
	}
}

func TestReturnWarnsOfABrokerThatIsDown(t *testing.T) {
	var out strings.Builder
	d := &admin.Drainer{Broker: 3, Brokers: []admin.Broker{{ID: 3}}}
	warnIfUnfit(t.Context(), &short.Session{Env: &cli.Env{Stderr: &out}}, d)
	if got := out.String(); !strings.Contains(got, "broker 3 is down") {
		t.Errorf("got %q", got)
	}
}

func TestReturnSaysWhenLeadershipsStay(t *testing.T) {
	var out strings.Builder
	explainReturn(&short.Session{Env: &cli.Env{Stdout: &out, Stderr: &out}}, admin.Drains{})
	if got := out.String(); !strings.Contains(got, "leader-election") || strings.Contains(got, "Warning") {
		t.Errorf("got %q", got)
	}
}
