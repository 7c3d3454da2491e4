package console

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/testnode"
)

func TestSignIn(t *testing.T) {
	f := start(t, testnode.ClusterOptions{Security: &testnode.Security{Mechanisms: []string{"SCRAM-SHA-512", "PLAIN"}, Users: []string{"alice"}}})
	const deepLink = "/security?q=a%2Fb"
	f.open(deepLink)
	f.waitText("Sign in")
	f.fill("user", markup)
	f.fill("secret", "wrong")
	f.click("Sign in")
	f.waitText("did not accept these credentials")
	f.screenshot("sign-in")
	f.signIn("alice")
	if got := f.location(); got != deepLink {
		t.Errorf("the sign-in led to %s, want %s", got, deepLink)
	}
	if cookies := eval[string](f.browser, "document.cookie"); cookies != "" {
		t.Errorf("scripts can read the cookie: %s", cookies)
	}
	f.click("Sign out")
	f.open(deepLink)
	f.waitText("Use your Kafka credentials")
	if log := f.console.log(t); strings.Contains(log, testnode.Password("alice")) || !strings.Contains(log, "principal=alice") {
		t.Errorf("the log must name the user and not the password:\n%s", log)
	}
}

func TestRevokedUserLosesLivePages(t *testing.T) { checkRevocation(t, testnode.Ours) }

// Apache Kafka closes no connection of a deleted user.
func TestRevokedUserLosesLivePagesKafka(t *testing.T) { checkRevocation(t, testnode.Apache) }

func checkRevocation(t *testing.T, system testnode.System) {
	options := securedWithAlice()
	options.Members = testnode.Nodes(1, testnode.Member{System: system})
	f := start(t, options)
	_, err := f.admin.CreateTopic(t.Context(), 1, 1, nil, "orders")
	f.check(err)
	read := kadm.NewACLs().Allow("User:alice").Topics("orders").Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral)
	_, err = f.admin.CreateACLs(t.Context(), read)
	f.check(err)
	setPassword := func(password string) {
		upsert := kadm.UpsertSCRAM{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
		altered, err := f.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{upsert})
		f.check(errors.Join(err, altered.Error()))
	}
	awaitSignInForm := func(page string) {
		start := time.Now()
		f.waitText("Your session has ended.", "Use your Kafka credentials")
		if took := time.Since(start); took > 5*time.Second || f.location() != page {
			t.Errorf("after %s the form is at %s, and the page was %s", took, f.location(), page)
		}
	}

	f.open("/")
	f.signIn("alice")
	f.waitFor("#overview")
	setPassword("second")
	awaitSignInForm("/")

	const follow = "/records/follow?topic=orders"
	f.open(follow)
	f.fill("user", "alice")
	f.fill("secret", "second")
	f.click("Sign in")
	f.waitFor("[data-stream][data-state=running]")
	deletion := []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha512}}
	altered, err := f.admin.AlterUserSCRAMs(t.Context(), deletion, nil)
	f.check(errors.Join(err, altered.Error()))
	awaitSignInForm(follow)
}
