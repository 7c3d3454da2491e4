package peer

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestNameThatStaysUnresolvedIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, polite)
		logged, shared := watchFailures()
		connect := func(name string, lookup error) error {
			c := n.client(shared, func(o *Options) {
				o.Addresses = func() []string { return []string{name} }
				o.Resolve = func(context.Context, string) ([]string, error) { return []string{"10.0.0.1"}, lookup }
			})
			defer c.Close()
			return c.Connect(t.Context())
		}
		unknown := &net.DNSError{Err: "no such host", IsNotFound: true}
		for range 60 {
			wantKind(t, connect("typo:9093", unknown), Unreachable)
			wantKind(t, connect("restarting:9093", unknown), Unreachable)
			time.Sleep(time.Second) // synctest's clock
			if err := connect("restarting:9093", nil); err != nil {
				t.Fatal(err)
			}
		}
		logged.wantOne(t, "name=typo:9093")
	})
}
