package limit

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

const (
	testMax     = 64_000
	testReserve = testMax / reserveDivisor
)

func newFullPool() *Pool {
	p := NewPool(nil, Spec{Max: testMax})
	p.Add(testMax)
	return p
}

// pod returns the clients at one address, which number their client ids.
func pod(principal string, n int) func(int) Client {
	return func(i int) Client { return Client{principal, fmt.Sprint("10.0.0.", n), strconv.Itoa(i)} }
}

// leak replaces a principal's pod whenever it is refused, and returns how much they have borrowed.
func leak(t *testing.T, p *Pool, principal string) (borrowed int) {
	t.Helper()
	for n := range 200 {
		borrowed += len(fill(t, p, pod(principal, n)))
	}
	return borrowed
}

func TestLeakingPodsLeaveRoomForOtherPrincipals(t *testing.T) {
	p := newFullPool()
	if got := leak(t, p, "User:leaky"); got > testReserve {
		t.Errorf("one principal has borrowed %d", got)
	}
	if got := len(fill(t, p, pod("User:billing", 0))); got < testReserve/8 {
		t.Errorf("another principal got %d", got)
	}
	if got := len(fill(t, p, pod("User:admin", 0))); got < testReserve/10 {
		t.Errorf("a third principal got %d", got)
	}
}

func TestAPrincipalThatIsAloneHasTheWholeReserve(t *testing.T) {
	p, left := newFullPool(), testReserve
	for n := range 200 {
		got := len(fill(t, p, pod("User:ANONYMOUS", n)))
		if want := min(max(left/hostDivisor, 1), left); got != want {
			t.Fatalf("address %d got %d of the remaining %d, want %d", n, got, left, want)
		}
		left -= got
	}
	if left != 0 {
		t.Errorf("%d of the reserve could not be used", left)
	}
}

func TestAllPrincipalsTogetherAreBounded(t *testing.T) {
	p := newFullPool()
	for n := range 40 {
		leak(t, p, fmt.Sprint("User:", n))
	}
	if p.Used() > testMax+2*testReserve {
		t.Errorf("%d is used", p.Used())
	}
	// They have not taken the room in which existing state grows.
	if loan, err := p.admit(Client{Principal: "User:old"}, testReserve, true); loan != nil || err != nil {
		t.Errorf("growth got the loan %v and the error %v", loan, err)
	}
}

func TestACrowdOfPrincipalsIsAdmitted(t *testing.T) {
	p := newFullPool()
	leak(t, p, "User:leaky")
	for n := range 1000 {
		if _, err := p.Admit(Client{fmt.Sprint("User:", n), "10.0.0.1", "app"}, 12); err != nil {
			t.Fatalf("principal %d: %v", n, err)
		}
	}
}

func TestEntriesThatGrowDoNotTakeTheReserveOfOtherPrincipals(t *testing.T) {
	p, sizes := newFullPool(), map[string]int64{}
	l := NewLedger(p, func(key string) int64 { return sizes[key] })
	for n := range 20 {
		key := strconv.Itoa(n)
		if err := l.Admit(pod("User:leaky", n)(0), key, 1, time.Time{}); err != nil {
			t.Fatal(err)
		}
		sizes[key] = testReserve
	}
	l.Settle(time.Time{})
	if got := len(fill(t, p, pod("User:billing", 0))); got != testReserve/8 {
		t.Errorf("another principal got %d", got)
	}
	l.Close()
	if len(p.principals) != 1 || p.Lent() != testReserve/8 {
		t.Errorf("%d is lent to %v", p.Lent(), p.principals)
	}
}

// A restart, a failover and replication all add state without holders, even far beyond the limit.
func TestStateWithoutHoldersIsNobodysShare(t *testing.T) {
	p := newFullPool()
	p.Add(3 * testMax)
	if _, err := p.Admit(pod("User:billing", 0)(0), 12); err != nil {
		t.Fatal(err)
	}
	p.Add(12)
	if got := p.limit.DescribeHolders(); !strings.HasSuffix(got, "apart from 256000 whose holders are not recorded") {
		t.Errorf("a bystander looks like the cause: %s", got)
	}
	if got := leak(t, p, "User:leaky"); got > testReserve {
		t.Errorf("one principal has borrowed %d", got)
	}
	if _, err := p.Admit(pod("User:billing", 1)(0), 12); err != nil {
		t.Error(err)
	}
}

// Each client of the leak holds less than the bystander.
func TestHoldersAreSummedUp(t *testing.T) {
	p := newFullPool()
	leak(t, p, "User:leaky")
	want := "User:leaky at 10.0.0.0, client id 0 and others (4000), User:leaky at 10.0.0.1, client id 0 and others"
	if got := p.limit.DescribeHolders(); !strings.HasPrefix(got, want) {
		t.Errorf("with one principal: %s", got)
	}
	fill(t, p, func(int) Client { return Client{"User:billing", "10.0.1.1", "app\n"} })
	want = `User:leaky at 35 addresses such as 10.0.0.0 with client id 0 (16000), ` +
		`User:billing at 10.0.1.1, client id app\n (1000), apart from 64000 whose holders are not recorded`
	if got := p.limit.DescribeHolders(); got != want {
		t.Errorf("with two principals: %s", got)
	}
}
