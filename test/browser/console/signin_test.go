package console

import (
	"strings"
	"testing"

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
