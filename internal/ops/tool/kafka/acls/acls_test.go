package acls

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestQuestionIsInterrupted(t *testing.T) {
	silent, w := io.Pipe()
	defer func() { _ = w.Close() }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if yes, err := confirmed(ctx, bufio.NewScanner(silent)); yes || !errors.Is(err, context.Canceled) {
		t.Error(yes, err)
	}
}

func TestResourceOfNewerBroker(t *testing.T) {
	if got := (resource{99, "x", 99}).String(); got != "ResourcePattern(resourceType=UNKNOWN, name=x, patternType=UNKNOWN)" {
		t.Error(got)
	}
}

func TestLikelyMistakes(t *testing.T) {
	for rule, want := range map[[3]string]string{
		{"*", "User:*", "*"}:                      "",
		{"t", "User:CN=a,O=b", "0:0:0:0:0:0:0:1"}: "",
		{"t", "User:a", "10.0.0.1"}:               "",
		{"t*", "User:a", "*"}:                     "not a wildcard",
		{"t", "user:a", "*"}:                      "begin with User:",
		{"t", "User:a,User:b", "*"}:               "one principal",
		{"t", "User:a", "localhost"}:              "matches no client",
		{"t", "User:a", "10.0.0.0/8"}:             "",
		{"t", "User:a", "::1"}:                    "write 0:0:0:0:0:0:0:1",
	} {
		got := strings.Join(likelyMistakes(resourceACL{resource{name: rule[0]}, []entry{{principal: rule[1], host: rule[2]}}}), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: %q", rule, got)
		}
	}
}
