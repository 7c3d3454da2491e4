package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/network/peer/peertest"
)

func TestAbortOlder(t *testing.T) {
	for _, stage := range []string{"dial", "handshake", "request"} {
		synctest.Test(t, func(t *testing.T) {
			const address = "10.0.0.1:9093"
			holdVotes := func(h wire.Header, req kmsg.Request) []byte {
				if kmsg.Key(req.Key()) == kmsg.Vote {
					<-t.Context().Done()
				}
				return polite(h, req)
			}
			hosts := map[string]peertest.Host{"dial": peertest.Hangs(), "handshake": peertest.Silent(), "request": peertest.Serves(holdVotes)}
			n := newNode(t, polite)
			n.Set(address, hosts[stage])
			c := n.client()
			defer c.Close()
			time.AfterFunc(time.Second, func() { c.AbortOlder(2 * time.Second) })
			time.AfterFunc(3*time.Second, func() { c.AbortOlder(2 * time.Second) })
			start := time.Now()
			_, err := c.Do(t.Context(), vote(1))
			wantKind(t, err, Canceled)
			if took := time.Since(start); took != 3*time.Second {
				t.Errorf("%s: aborted after %v", stage, took)
			}
			n.Unset(address)
			if _, err := c.Do(t.Context(), vote(1)); err != nil {
				t.Errorf("%s: the next request: %v", stage, err)
			}
			if c.AbortOlder(0); !c.Connected() {
				t.Error("an idle connection was dropped")
			}
		})
	}
}
