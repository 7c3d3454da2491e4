package cluster

import (
	"errors"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

func TestNodeSurvivesHangup(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) { // the node would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
		defer signal.Ignore(syscall.SIGHUP)
	}
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	n.Signal(t, syscall.SIGHUP)
	testnode.Until(t, testnode.Patience, "the node logs the signal", func() error {
		if !strings.Contains(n.LogText(t), "ignoring SIGHUP") {
			return errors.New(n.LogTail(5))
		}
		return nil
	})
	if _, err := n.Admin(t).CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
}
