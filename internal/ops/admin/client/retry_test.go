package client

import (
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRequestsThatWaitForANewLeader(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for name, c := range map[string]struct {
		node  int32
		key   kmsg.Key
		err   error
		waits bool
	}{
		"the end is not known yet":    {Routed, kmsg.ListOffsets, kerr.OffsetNotAvailable, true},
		"one replica's end is not":    {1, kmsg.ListOffsets, kerr.OffsetNotAvailable, false},
		"a marker was not sent":       {Routed, kmsg.WriteTxnMarkers, refused, true},
		"a marker may have been sent": {Routed, kmsg.WriteTxnMarkers, io.EOF, false},
	} {
		client := &Client{seeds: []string{"a:1", "b:1"}, waits: &waitReporter{}}
		client.waits.served.Store(true)
		if limit := client.retryLimit(c.node, c.key, c.err); (limit == failoverTimeout) != c.waits {
			t.Errorf("%s: the request is retried for %v", name, limit)
		}
	}
}
