package bench

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// The floor is a server that only copies and syncs. It reads requests of a fixed size, appends each to a file,
// passes it to the followers with sendfile, and responds with one byte when all of them have synced it. It parses,
// checks and indexes nothing. A connection's partitions share a file, since Weir does not need a sync for each either.

// floorVariable makes the benchmark's binary a floor server.
const floorVariable = "WEIR_BENCH_FLOOR"

// floorFiles begins the names of the files that it appends to.
const floorFiles = "weir-floor"

// floorSetup is the first line on a connection.
type floorSetup struct {
	RequestBytes int
	Followers    []string
}

// serveFloor prints its address and serves until it is killed.
func serveFloor() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(l.Addr())
	for {
		nc, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			if err := copyRequests(nc); !errors.Is(err, io.EOF) {
				fmt.Fprintln(os.Stderr, "floor:", err) // the client fails on the closed connection
			}
		}()
	}
}

// dialFloor returns when the server has its file and followers.
func dialFloor(addr string, setup floorSetup) (net.Conn, error) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	if err = errors.Join(nc.SetDeadline(time.Now().Add(patience)), json.NewEncoder(nc).Encode(setup)); err == nil {
		_, err = nc.Read(make([]byte, 1))
	}
	if err != nil {
		nc.Close()
	}
	return nc, err
}

func copyRequests(client net.Conn) (err error) {
	defer client.Close()
	var setup floorSetup
	line, err := bufio.NewReader(client).ReadBytes('\n') // nothing follows until the first response
	if err := errors.Join(err, json.Unmarshal(line, &setup)); err != nil {
		return err
	}
	f, err := os.CreateTemp("", floorFiles+"-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := errors.Join(os.Remove(f.Name()), f.Sync()); err != nil {
		return err
	}
	var followers []net.Conn
	following := setup
	following.Followers = nil
	for _, addr := range setup.Followers {
		nc, err := dialFloor(addr, following)
		if err != nil {
			return err
		}
		defer nc.Close()
		followers = append(followers, nc)
	}
	if _, err := client.Write([]byte{0}); err != nil {
		return err
	}
	var replicas []io.Reader // each has one byte for every request that is complete there
	for _, nc := range followers {
		replicas = append(replicas, nc)
	}
	s := startSyncer(f, inFlight)
	defer func() { err = cmp.Or(s.stop(), err) }()
	go relayResponses(client, append(replicas, s), inFlight)
	return appendRequests(client, f, followers, setup.RequestBytes, s)
}

// appendRequests writes one byte to done for each request that it has appended and passed on.
func appendRequests(client net.Conn, f *os.File, followers []net.Conn, size int, done io.Writer) error {
	request := make([]byte, size)
	for offset := int64(0); ; offset += int64(size) {
		if _, err := io.ReadFull(client, request); err != nil {
			return err
		}
		if _, err := f.Write(request); err != nil {
			return err
		}
		for _, nc := range followers {
			if err := sendFile(nc, f, offset, size); err != nil {
				return err
			}
		}
		if _, err := done.Write(request[:1]); err != nil {
			return err
		}
	}
}

func sendFile(to net.Conn, f *os.File, offset int64, size int) error {
	raw, err := to.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	end := offset + int64(size)
	err = raw.Write(func(fd uintptr) bool { // called again after EAGAIN
		for offset < end {
			_, sendErr = syscall.Sendfile(int(fd), int(f.Fd()), &offset, int(end-offset))
			if sendErr != nil && sendErr != syscall.EINTR {
				return sendErr != syscall.EAGAIN
			}
		}
		return true
	})
	return errors.Join(err, sendErr)
}

// relayResponses acknowledges the requests that all replicas have. A failure closes the client's connection.
func relayResponses(client net.Conn, replicas []io.Reader, depth int) {
	defer client.Close()
	buf, ahead := make([]byte, depth), make([]int, len(replicas))
	for {
		slowest := slices.Index(ahead, 0)
		n, err := replicas[slowest].Read(buf)
		if err != nil {
			return
		}
		ahead[slowest] = n
		if n = slices.Min(ahead); n == 0 {
			continue
		}
		if _, err := client.Write(buf[:n]); err != nil {
			return
		}
		for i := range ahead {
			ahead[i] -= n
		}
	}
}

// floor is a set of floor servers.
type floor struct {
	pids  []int
	addrs []string
}

func (b *Bench) startFloor(count int) {
	b.floor = &floor{}
	for range count {
		server := b.startChild(floorVariable, "1")
		b.floor.pids, b.floor.addrs = append(b.floor.pids, server.pid), append(b.floor.addrs, b.readLine(server))
	}
}

// onFloor prepares the rounds of a production for the floor: the same connections, request size and requests in flight.
func (p production) onFloor(b *Bench) func() {
	b.startFloor(int(p.shape.replicas))
	connections := p.shape.clients * len(b.floor.addrs)
	// The length of a real batch: appends that are aligned to pages cost the kernel about half as much.
	batchBytes := len(p.sized(b).buildBatch(rand.New(rand.NewPCG(1, 1)), 0, 0))
	batches := p.shape.partitions / connections // in a request
	setup := floorSetup{RequestBytes: batches * batchBytes}
	request := make([]byte, setup.RequestBytes)
	each := max(1, int(amount(b, p.bytes, 2<<20))/connections/len(request))
	return func() {
		var conns []net.Conn
		for i := range connections {
			leader := i % len(b.floor.addrs)
			setup.Followers = slices.Delete(slices.Clone(b.floor.addrs), leader, leader+1)
			nc, err := dialFloor(b.floor.addrs[leader], setup)
			b.check(err)
			conns = append(conns, nc)
		}
		b.throughput(func() work {
			start := time.Now()
			var senders errgroup.Group
			for _, nc := range conns {
				senders.Go(func() error { return sendToFloor(nc, request, each, inFlight) })
			}
			b.check(senders.Wait())
			return work{bytes: int64(each * connections * batches * p.sized(b).batchBytes), took: time.Since(start)}
		})
		for _, nc := range conns {
			nc.Close()
		}
		pollEvery(b.T, askEvery, patience, "deletion of the floor's files", func() error { return holdsOpen(b.pids(), floorFiles) })
	}
}

func sendToFloor(nc net.Conn, request []byte, count, depth int) error {
	responses := make([]byte, depth)
	for sent, acked := 0, 0; acked < count; {
		for ; sent < min(count, acked+depth); sent++ {
			if _, err := nc.Write(request); err != nil {
				return err
			}
		}
		n, err := nc.Read(responses)
		if err != nil {
			return err
		}
		acked += n
	}
	return nil
}
