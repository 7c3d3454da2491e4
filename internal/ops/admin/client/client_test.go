package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

func TestHintNamesTheNodeThatIsDown(t *testing.T) {
	refused := &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv6loopback, Port: 2}, Err: syscall.ECONNREFUSED}
	var f *cli.Failure
	if !errors.As((&Client{bootstrap: "alive:1", waits: newWaitReporter(nil, nil)}).Explain("call", refused), &f) || !strings.Contains(f.Hint, hostPort("::1", 2)) {
		t.Errorf("%#v", f)
	}
}

func TestUnreadableMemberMetadata(t *testing.T) {
	members := []kmsg.JoinGroupResponseMember{{MemberID: "m", ProtocolMetadata: []byte{1}}}
	if _, _, err := (asJava{kgo.RangeBalancer()}).MemberBalancer(members); err == nil {
		t.Error("it was read")
	}
}

func TestFatalFetchError(t *testing.T) {
	for err, fatal := range map[error]bool{
		&kgo.ErrDataLoss{Topic: "t"}:                             false,
		&kgo.ErrGroupSession{Err: kerr.UnknownMemberID}:          false,
		&kgo.ErrGroupSession{Err: kerr.NotCoordinator}:           false,
		&kgo.ErrGroupSession{Err: syscall.ECONNREFUSED}:          false,
		&kgo.ErrGroupSession{Err: kerr.FencedInstanceID}:         true,
		&kgo.ErrGroupSession{Err: kerr.GroupAuthorizationFailed}: true,
		kerr.TopicAuthorizationFailed:                            true,
	} {
		if got := FatalFetchError(kgo.NewErrFetch(err)); (got != nil) != fatal {
			t.Errorf("%v: %v", err, got)
		}
	}
}

func TestWithGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		parent, interrupt := context.WithTimeout(t.Context(), time.Hour)
		defer interrupt()
		ctx, cancel := WithGrace(parent)
		defer cancel()
		<-ctx.Done()
		if got := time.Since(start); got != time.Hour+gracePeriod {
			t.Errorf("it ends after %v", got)
		}
	})
}

func TestInvalidTimeouts(t *testing.T) {
	for setting, want := range map[string]string{
		"default.api.timeout.ms=abc": "Invalid value abc for configuration default.api.timeout.ms: Not a number of type INT",
		"request.timeout.ms=-1":      "Invalid value -1 for configuration request.timeout.ms: Value must be at least 0",
	} {
		if _, err := Connect(Options{Bootstrap: "localhost:1", Properties: []string{setting}}); err == nil || err.Error() != want {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
