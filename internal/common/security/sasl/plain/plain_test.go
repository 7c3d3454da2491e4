package plain

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// The messages are those of Apache Kafka 4.3.1.
func TestRefusals(t *testing.T) {
	m := New(map[string]string{"alice": "hunter2", "empty": ""})
	for message, want := range map[string]string{
		"":                        "Invalid SASL/PLAIN response: expected 3 tokens, got 1",
		"a\x00b\x00c\x00d\x00e":   "Invalid SASL/PLAIN response: expected 3 tokens, got 4",
		"\x00\x00hunter2":         "Authentication failed: username not specified",
		"\x00empty\x00":           "Authentication failed: password not specified",
		"\x00alice\x00hunter22":   "Authentication failed: Invalid username or password",
		"\x00hunter2\x00alice":    "Authentication failed: Invalid username or password",
		"bob\x00alice\x00hunter2": "Authentication failed: Client requested an authorization id that is different from username",
	} {
		result, err := m.Begin().Step(t.Context(), []byte(message))
		refusal, ok := errors.AsType[*sasl.Refusal](err)
		if !ok || result.Done || refusal.Message != want || strings.Contains(refusal.Reason, "hunter2") {
			t.Errorf("%q: %+v, %#v; want %q", message, result, err, want)
		}
	}
}

func FuzzStep(f *testing.F) {
	const short, long = "\x00alice\x00pässword", "alice\x00alice\x00pässword"
	f.Add(short)
	f.Add(long)
	f.Add(short + "\x00")
	m := New(map[string]string{"alice": "pässword"})
	f.Fuzz(func(t *testing.T, message string) {
		result, err := m.Begin().Step(t.Context(), []byte(message))
		valid := message == short || message == long
		if valid != (err == nil) || valid != result.Done || valid != (result.Principal == principal.User("alice")) {
			t.Errorf("%q: %+v, %v", message, result, err)
		}
	})
}
