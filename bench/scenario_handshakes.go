package bench

import (
	"bytes"
	"errors"
	"net"
	"strings"
	"sync"
	"time"
)

// maxSlowdown is how many times the quiet p99 the unfinished handshakes may cause.
const maxSlowdown = 2

// handshakes measures producers at a fixed rate on a quiet node, while connections arrive that never finish their TLS or SASL
// handshake, and while those wait.
func handshakes(b *Bench) func() {
	count, length := amount(b, 5000, 60), amount(b, 10*time.Second, 100*time.Millisecond)
	return func() {
		tp := b.topic(clients, 1)
		ps := newProducers(b.T, tp, load{valueBytes: 1 << 10, batchBytes: pacedBatch, acks: 1}, clients)
		measure := func(name string) float64 {
			acked, _ := b.paced(ps, tp, interval, length)
			p99 := quantile(acked, 0.99)
			b.put(figure{Name: name, Unit: "ms"}, p99)
			return p99
		}
		quiet := measure("Produce p99, quiet")

		var opening sync.WaitGroup
		var stalled []net.Conn
		var err error
		defer func() {
			opening.Wait()
			for _, nc := range stalled {
				_ = nc.Close() // the node may have closed it already
			}
		}()
		opening.Go(func() { stalled, err = openStalled(b.System.Bootstrap()[0], count, length) })
		arriving := measure("Produce p99, handshakes arriving")
		opening.Wait()
		b.check(err)
		if worst := max(arriving, measure("Produce p99, handshakes waiting")); !b.short && worst > maxSlowdown*quiet {
			b.Errorf("unfinished handshakes raised the p99 from %.2f to %.2f ms, more than %d times", quiet, worst, maxSlowdown)
		}
		b.put(figure{Name: "Login of a new client", Unit: "ms"}, 1000*timed(func() { mustDial(b.T, b.System).close() }))
		ps.close()
		b.drop(tp)
	}
}

// openStalled opens connections evenly over a period. They stop in turn before the first byte, in the middle of the ClientHello,
// after it, and after SaslHandshake. The connections are returned even with an error.
func openStalled(addr string, count int, period time.Duration) ([]net.Conn, error) {
	hello, err := clientHello()
	if err != nil {
		return nil, err
	}
	var stalled []net.Conn
	begin := time.Now()
	for i := range count {
		sleepUntil(begin.Add(period * time.Duration(i) / time.Duration(count)))
		nc, err := net.Dial("tcp", strings.TrimPrefix(addr, securedScheme))
		if err != nil {
			return stalled, err
		}
		stalled = append(stalled, nc)
		switch i % 4 {
		case 1:
			_, err = nc.Write(hello[:len(hello)/2])
		case 2:
			_, err = nc.Write(hello)
		case 3:
			_, err = beginLogin(nc)
		}
		if err != nil {
			return stalled, err
		}
	}
	return stalled, nil
}

// recorder is a connection that keeps what is written and has nothing to read.
type recorder struct {
	net.Conn
	written bytes.Buffer
}

var errRecorded = errors.New("there is no server")

func (r *recorder) Write(b []byte) (int, error) { return r.written.Write(b) }
func (r *recorder) Read([]byte) (int, error)    { return 0, errRecorded }

func clientHello() ([]byte, error) {
	var r recorder
	if err := startTLS(&r).Handshake(); !errors.Is(err, errRecorded) {
		return nil, errors.Join(errors.New("recording a ClientHello failed"), err)
	}
	return r.written.Bytes(), nil
}
