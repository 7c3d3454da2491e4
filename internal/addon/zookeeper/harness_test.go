package zookeeper_test

import (
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
	"weir/internal/addon/zookeeper/zktest"
)

const testTimeout = 30 * time.Second

type fixture struct {
	*zookeeper.Server
	t      *testing.T
	tree   *zktest.Tree
	log    logLines
	opened chan zookeeper.Client
}

func (f *fixture) Open(client zookeeper.Client) zookeeper.Session {
	f.opened <- client
	return f.tree
}

func (f *fixture) Changed() <-chan struct{} { return f.tree.Changed() }

type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func start(t *testing.T, opts zookeeper.Options) *fixture {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, tree: zktest.New(), log: make(logLines, 1000), opened: make(chan zookeeper.Client, 1000)}
	opts.Backend, opts.Log, opts.Version = f, slog.New(slog.NewTextHandler(f.log, nil)), "1.2"
	f.Server = zookeeper.Serve(listener, opts)
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) wantLog(text string) {
	f.t.Helper()
	for {
		select {
		case line := <-f.log:
			if strings.Contains(line, text) {
				return
			}
		case <-time.After(testTimeout):
			f.t.Fatalf("no log line with %q", text)
		}
	}
}

// rawClient shows the order of frames, which client libraries hide.
type rawClient struct {
	net.Conn
	t *testing.T
}

func (f *fixture) dial() rawClient {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.Addr().String())
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(testTimeout)); err != nil {
		f.t.Fatal(err)
	}
	return rawClient{conn, f.t}
}

func (f *fixture) connect() rawClient {
	f.t.Helper()
	c := f.dial()
	c.sendConnect(0, 0)
	c.receive()
	return c
}

func encode(fields ...any) []byte {
	var b []byte
	for _, field := range fields {
		switch v := field.(type) {
		case string:
			b = jute.AppendString(b, v)
		case []string:
			b = jute.AppendStrings(b, v)
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		default:
			var err error
			if b, err = binary.Append(b, binary.BigEndian, v); err != nil {
				panic(err)
			}
		}
	}
	return b
}

func (c rawClient) sendRaw(b []byte) {
	c.t.Helper()
	if _, err := c.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

func (c rawClient) send(fields ...any) {
	c.t.Helper()
	c.sendRaw(jute.AppendBytes(nil, encode(fields...)))
}

func (c rawClient) sendConnect(zxid, session int64, more ...any) {
	c.t.Helper()
	c.send(append([]any{0, zxid, 600_000, session, "0123456789abcdef"}, more...)...)
}

func (c rawClient) receive() []byte {
	c.t.Helper()
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		c.t.Fatal(err)
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c, frame); err != nil {
		c.t.Fatal(err)
	}
	return frame
}

// call sends a request, checks the code of its response and returns the events that preceded it.
func (c rawClient) call(want jute.Code, op jute.Opcode, fields ...any) []jute.Event {
	c.t.Helper()
	c.send(append([]any{1, op}, fields...)...)
	var events []jute.Event
	for {
		frame := c.receive()
		number := func(at int) int32 { return int32(binary.BigEndian.Uint32(frame[at:])) }
		if number(0) == -1 {
			events = append(events, jute.Event{Type: jute.EventType(number(16)), Path: string(frame[28:])})
			continue
		}
		if got := jute.Code(number(12)); got != want {
			c.t.Fatalf("opcode %d: code %d, want %d", op, got, want)
		}
		return events
	}
}

func (c rawClient) wantClosed() {
	c.t.Helper()
	rest, err := io.ReadAll(c)
	if len(rest) > 0 || err != nil && !strings.Contains(err.Error(), "reset") {
		c.t.Fatalf("read %q, %v; want a closed connection", rest, err)
	}
}
