package acls

import (
	"bufio"
	"context"
	"errors"
	"io"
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
