package security

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/test/harness/testnode"
)

// TestTokenTool takes a token through its life with kafka-delegation-tokens, and compares the output with Apache Kafka's.
func TestTokenTool(t *testing.T) {
	testnode.NeedsInterop(t)
	want := runTokenTool(t, testnode.Apache, testnode.ToolFor)
	for name, tool := range map[string]toolRunner{"Kafka's tool": testnode.ToolFor, "our tool": testnode.OwnToolFor} {
		if diff := cmp.Diff(want, runTokenTool(t, testnode.Ours, tool)); diff != "" {
			t.Errorf("%s on Weir (-Apache Kafka +Weir):\n%s", name, diff)
		}
	}
}

type toolRunner func(t testing.TB, limit time.Duration, stdin, tool string, args ...string) testnode.Output

func runTokenTool(t *testing.T, system testnode.System, tool toolRunner) (transcript string) {
	n := testnode.New(t, testnode.Options{
		System:   system,
		Security: &testnode.Security{Protocol: "SASL_PLAINTEXT", Users: []string{"alice", "bob", "eve"}},
		Props:    map[string]string{"delegation.token.secret.key": "token-secret"},
	})
	n.Start(t)
	defer n.Stop(t)
	token, date := regexp.MustCompile(`\S{22} +\S{86}==|tokenId : \S{22}`), regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d`)
	hmac := ""
	for _, step := range []string{
		"alice --create --max-life-time-period -1 --renewer-principal User:bob",
		"alice --describe --owner-principal User:alice",
		"eve --describe --owner-principal User:alice",
		"eve --renew --renew-time-period -1 --hmac HMAC",
		"bob --renew --renew-time-period -1 --hmac HMAC",
		"alice --expire --expiry-time-period -1 --hmac HMAC",
		"alice --describe --owner-principal User:alice",
	} {
		words := strings.Fields(strings.Replace(step, "HMAC", hmac, 1))
		args := append([]string{"--bootstrap-server", n.Addr, "--command-config", n.Secured.ClientProperties(words[0])}, words[1:]...)
		out := tool(t, 2*testnode.ToolLimit, "", "kafka-delegation-tokens", args...)
		if hmac == "" {
			m := regexp.MustCompile(`\S{86}==`).FindStringSubmatch(out.Stdout)
			if m == nil {
				t.Fatalf("%s created no token: %+v", system, out)
			}
			hmac = m[0]
		}
		text := strings.ReplaceAll(token.ReplaceAllString(out.Stdout, "TOKEN"), hmac, "HMAC")
		text = strings.TrimSuffix(text, "\n") // Kafka's tool does not end its last line after --renew and --expire
		transcript += fmt.Sprintf("$ %s\n%s\nexit code %d\n", step, date.ReplaceAllString(text, "DATE"), out.Code)
	}
	return transcript
}
