package limit

import (
	"bytes"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"
)

// fill creates state in units until the pool refuses, and returns the loans.
func fill(t *testing.T, p *Pool, client func(i int) Client) (loans []*Loan) {
	t.Helper()
	for i := range 100_000 {
		loan, err := p.Admit(client(i), 1)
		if errors.As(err, new(*FullError)) {
			return loans
		}
		if p.Add(1); loan != nil {
			loans = append(loans, loan)
		}
	}
	t.Fatal("the pool never refused")
	return nil
}

func TestAFullPoolRefusesOnlyThoseWhoKeepCreating(t *testing.T) {
	var log bytes.Buffer
	p := NewPool(NewSet(func() time.Time { return time.Unix(1, 0) }, slog.New(slog.NewTextHandler(&log, nil))),
		Spec{Name: "things", Max: 6400, Setting: "things.expiration.ms"})
	var loans []*Loan
	for _, step := range []struct {
		who    string
		client func(i int) Client
		used   int64
	}{
		{"one client", func(int) Client { return Client{"User:a", "10.0.0.1", "leaky"} }, 6400 + 100},
		{"numbered client ids at its address", func(i int) Client { return Client{"User:a", "10.0.0.1", strconv.Itoa(i)} }, 6400 + 400},
		{"another principal there", func(int) Client { return Client{"User:b", "10.0.0.1", "leaky"} }, 6400 + 500},
		{"every address", func(i int) Client { return Client{"User:a", strconv.Itoa(i), ""} }, 6400 + 1650},
	} {
		if loans = append(loans, fill(t, p, step.client)...); p.Used() != step.used {
			t.Errorf("%s was refused at %d, want %d", step.who, p.Used(), step.used)
		}
	}
	if text := log.String(); !strings.Contains(text, "User:a at 10.0.0.1, client id leaky") || !strings.Contains(text, "things.expiration.ms") {
		t.Errorf("the warning is %q", text)
	}
	for _, loan := range loans {
		loan.Return()
	}
	if p.Lent() != 0 || len(p.principals)+len(p.hosts)+len(p.accounts) != 0 {
		t.Errorf("%d is still lent, to %v", p.Lent(), p.accounts)
	}
}

func TestLoadedStateFarAboveTheLimitLeavesTheReserve(t *testing.T) {
	p := NewPool(nil, Spec{Max: 6400})
	p.Add(100 * 6400)
	if loans := fill(t, p, func(int) Client { return Client{ID: "leaky"} }); len(loans) != 100 || !p.HasFilled() {
		t.Errorf("a client got %d of its 100", len(loans))
	}
	if _, err := p.Admit(Client{ID: "bystander"}, 1); err != nil {
		t.Error(err)
	}
}

// An application that leaks runs on many hosts, and the Java client numbers its client ids.
func TestManyLeakingHostsLeaveRoomForABystander(t *testing.T) {
	const most, reserve = 64_000, 16_000
	for _, hosts := range []int{4, 20, 100} {
		p := NewPool(nil, Spec{Max: most})
		p.Add(most)
		for i := range 2 * reserve {
			if _, err := p.Admit(Client{Address: strconv.Itoa(i % hosts), ID: strconv.Itoa(i)}, 1); err == nil {
				p.Add(1)
			}
		}
		got := len(fill(t, p, func(i int) Client { return Client{Address: "bystander", ID: strconv.Itoa(i)} }))
		if got < reserve/(hosts+3)/2 || p.Used() > most+reserve {
			t.Errorf("beside %d hosts a bystander got %d, and %d is used", hosts, got, p.Used())
		}
	}
}

func TestALedgersLoansFollowTheirEntries(t *testing.T) {
	p, sizes, now := NewPool(nil, Spec{Max: 6400}), map[string]int64{"old": 6400}, time.Unix(1, 0)
	l := NewLedger(p, func(key string) int64 { return sizes[key] })
	l.Open()
	l.Count(6400)
	leaky, other := Client{Address: "a"}, Client{Address: "b"}
	admit := func(c Client, key string, n int64, want bool) {
		t.Helper()
		if err := l.Admit(c, key, n, now); (err == nil) != want {
			t.Fatalf("%d for %s: %v", n, key, err)
		}
	}
	admit(leaky, "old", 3200, true)
	admit(leaky, "old", 3201, false)
	admit(leaky, "failed", 100, true)
	admit(leaky, "large", 1, false)
	if l.Settle(l.Next()); p.Lent() != 0 || !l.Next().IsZero() {
		t.Fatalf("%d is lent for an entry that was never created", p.Lent())
	}
	admit(leaky, "large", 1, true)
	sizes["large"] = 5000 // more than the whole reserve
	l.Count(11400)
	l.Settle(l.Next())
	admit(leaky, "next", 1, false)
	admit(leaky, "old", 0, true)
	admit(other, "small", 100, true)
	if l.Close(); p.Used() != 0 || p.Lent() != 0 {
		t.Errorf("after Close, %d is used and %d lent", p.Used(), p.Lent())
	}
}

func TestAPoolNamesItsLargestBorrowers(t *testing.T) {
	p := NewPool(nil, Spec{Name: "state", Max: 6400})
	p.Add(6400)
	loan, err := p.Admit(Client{"User:a", "192.0.2.1", "leaky"}, 50)
	p.Add(50)
	const want = "User:a at 192.0.2.1, client id leaky (50), apart from 6400 whose holders are not recorded"
	if got := p.limit.DescribeHolders(); err != nil || got != want || p.Used() != 6450 {
		t.Fatalf("holders %q, used %d, %v", got, p.Used(), err)
	}
	if loan.Return(); p.limit.DescribeHolders() != "" {
		t.Errorf("after the return: %s", p.limit.DescribeHolders())
	}
}
