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

	"weir/internal/tool/cli"
)

func TestHintNamesTheNodeThatIsDown(t *testing.T) {
	refused := &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv6loopback, Port: 2}, Err: syscall.ECONNREFUSED}
	var f *cli.Failure
	if !errors.As((&Client{bootstrap: "alive:1"}).Explain("call", refused), &f) || !strings.Contains(f.Hint, hostPort("::1", 2)) {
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
