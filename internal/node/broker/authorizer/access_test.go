package authorizer

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/loggers"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

func newAuthorizer(open bool, caughtUp *bool, log *strings.Builder) *Authorizer {
	img := image.New()
	return &Authorizer{
		policy:   acl.Policy{SuperUsers: map[principal.Principal]bool{principal.User("root"): true}, AllowIfNoACL: open},
		image:    func() *image.Image { return img },
		caughtUp: func(int64, int32) bool { return *caughtUp },
		clock:    clock.System{},
		logger:   slog.New(slog.NewTextHandler(log, nil)),
		limiter:  loggers.NewLimiter(auditBurst, auditPerSecond),

		earlyLimiter: loggers.NewLimiter(earlyBurst, earlyPerSecond),
	}
}

func from(user string) acl.Subject {
	return acl.Subject{Principal: principal.User(user), Host: netip.MustParseAddr("10.0.0.1")}
}

func TestOnlySuperUsersAreServedBeforeTheACLsAreLoaded(t *testing.T) {
	var log strings.Builder
	caughtUp := false
	a := newAuthorizer(true, &caughtUp, &log)
	check := func(user string, want bool) {
		t.Helper()
		who, op, kind := from(user), kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic
		for i, got := range []bool{a.Ready(who), a.Allows(who, op, kind, "t"), a.Permits(who, op, kind, "t"), a.PermitsAny(who, op, kind)} {
			if got != want {
				t.Errorf("%s, method %d: %v", user, i, got)
			}
		}
	}
	check("root", true)
	check("alice", false)
	if !strings.Contains(log.String(), "not loaded") {
		t.Errorf("the log does not give the cause: %s", &log)
	}
	caughtUp = true
	check("alice", true)
	caughtUp = false // an election later on
	check("alice", true)
	if n := testing.AllocsPerRun(10, func() { a.Allows(from("alice"), kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "t") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestDenialsAreLoggedWithinALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		caughtUp := true
		a := newAuthorizer(false, &caughtUp, &log)
		deny := func() {
			a.Allows(from("eve\nforged"), kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, strings.Repeat("g", 30_000))
		}
		for range auditBurst + 50 {
			deny()
		}
		time.Sleep(time.Second)
		deny()
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		if len(lines) != auditBurst+1 || a.denials.Load() != auditBurst+51 {
			t.Fatalf("%d lines for %d denials", len(lines), a.denials.Load())
		}
		last := lines[auditBurst]
		for _, want := range []string{"User:eve", "host=10.0.0.1", "operation=READ", "resource_type=GROUP", "similar_lines_left_out=50"} {
			if !strings.Contains(last, want) || len(last) > 1000 {
				t.Errorf("no %s in %.1000s", want, last)
			}
		}
	})
}
