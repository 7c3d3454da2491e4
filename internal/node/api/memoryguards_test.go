package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// callHook runs a function in place of each produce.
type callHook struct {
	*Produce
	run func(*Call)
}

func (h callHook) Handle(_ context.Context, c *Call, _ kmsg.Request) wire.Response {
	h.run(c)
	return wire.NoAnswer{}
}

// runWithoutMemory passes a call that has reserved all that it may. Only a server's connection has such a limit.
func (r *rig) runWithoutMemory(run func(*Call)) {
	const requestLimit = 256 << 20
	logger, reserved := slog.New(slog.DiscardHandler), make(chan error, 1)
	hook := callHook{r.newProduce(), func(c *Call) {
		err := c.Conn.Reserve(requestLimit - 1<<20)
		for size := int64(1 << 20); size > 0; size /= 2 {
			c.Conn.Reserve(size) // a refusal charges nothing
		}
		run(c)
		reserved <- err
	}}
	server, err := network.New(network.Options{
		Listeners: []network.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}}, Handler: NewTable(logger, hook),
		Logger: logger, Clock: r.clock, MaxRequestBytes: 1 << 20, QueuedMaxBytes: requestLimit,
	})
	if err == nil {
		err = server.Listen()
	}
	if err != nil {
		r.Fatal(err)
	}
	server.Start()
	defer server.Shutdown(context.Background())
	conn, err := net.Dial("tcp", server.Addr("PLAINTEXT").String())
	if err != nil {
		r.Fatal(err)
	}
	defer conn.Close()
	_, err = conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, produceRequest(0, 0), 1))
	if err == nil {
		err = <-reserved
	}
	if err != nil {
		r.Fatal(err)
	}
}

func TestRecordErrorsAreOmittedWithoutMemory(t *testing.T) {
	r := newRig(t, 1, 1)
	r.runWithoutMemory(func(c *Call) {
		s := newProduceState(r.newProduce(), c, produceRequest(1, 0))
		row := s.addRow(0)
		s.addRecordErrors(row, &batch.InvalidRecordError{RecordErrors: make([]batch.RecordError, 10)})
		if len(row.ErrorRecords) > 0 {
			t.Errorf("the row names %d records", len(row.ErrorRecords))
		}
	})
}

func TestFetchHoldsNoCopyWithoutMemory(t *testing.T) {
	r := newRig(t, 1, 1)
	f, _ := r.startFetch()
	r.runWithoutMemory(func(c *Call) {
		f.call = c
		err := f.holdMemory(1)
		if !errors.Is(err, network.ErrResponseTooLarge) {
			t.Errorf("got %v", err)
		}
	})
}
