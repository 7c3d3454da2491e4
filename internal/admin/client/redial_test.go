package client

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSeedThatFreezesLaterIsPassedOverUntilItResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDialer(nil, []string{"a:1", "b:1"}, newWaitReporter(nil, Properties{}))
		defer d.stop()
		var frozen atomic.Bool
		thaw := make(chan struct{})
		d.open = func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go func() {
				if frozen.Load() {
					<-thaw
				}
				if _, err := theirs.Read(make([]byte, 100)); err == nil {
					_, _ = theirs.Write(make([]byte, 4)) // an empty response; a failure shows in the dial
				}
			}()
			return ours, nil
		}
		dial := func() error {
			conn, err := d.dial(t.Context(), "tcp", "a:1")
			if err != nil {
				return err
			}
			return conn.Close()
		}
		if err := dial(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		frozen.Store(true)
		d.OnBrokerConnect(kgo.BrokerMetadata{Host: "a", Port: 1}, 0, nil, os.ErrDeadlineExceeded)
		if err := dial(); !errors.As(err, new(*silentError)) {
			t.Errorf("while frozen: %v", err)
		}
		close(thaw)
		synctest.Wait()
		if err := dial(); err != nil {
			t.Errorf("after the thaw: %v", err)
		}
	})
}
