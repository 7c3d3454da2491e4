package bench

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"time"
)

// floodVariable makes the benchmark's binary open connections that never log in. Its value is a flood as JSON.
const floodVariable = "WEIR_BENCH_FLOOD"

// floodLifetime is far longer than a round, which ends the process itself.
const floodLifetime = 2 * time.Minute

// flood runs in a process of its own. In the producers' process its garbage collections would delay them, and the delay
// would be attributed to the node.
type flood struct {
	Address string
	Count   int
	Period  time.Duration
}

// runFlood prints a line, opens the connections, prints how long that took, and holds them until it is killed.
func runFlood(spec string) error {
	var f flood
	if err := json.Unmarshal([]byte(spec), &f); err != nil {
		return err
	}
	fmt.Println("started")
	start := time.Now()
	stalled, err := openStalled(f.Address, f.Count, f.Period)
	if err != nil {
		return err
	}
	fmt.Println(time.Since(start))
	time.Sleep(floodLifetime)
	runtime.KeepAlive(stalled) // the garbage collector would close them
	return errors.New("the benchmark did not end this process")
}

// openStalled opens connections evenly over a period. They stop in turn before the first byte, in the middle of the ClientHello,
// after it, and after SaslHandshake.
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
			return nil, err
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
			return nil, err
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
