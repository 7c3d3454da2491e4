package bench

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// proxyVariable makes the benchmark's binary a proxy for the HTTP server at the address that is its value.
const proxyVariable = "WEIR_BENCH_PROXY"

// storeDelay is added to each request, about the time to the first byte of a cloud's object store.
const storeDelay = 50 * time.Millisecond

// serveProxy prints its address, and returns only on an error.
func serveProxy(server string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println(l.Addr())
	for {
		client, err := l.Accept()
		if err != nil {
			return err
		}
		go forwardLate(client, server)
	}
}

// forwardLate passes on a connection's requests, each after storeDelay. A failure closes the connection, which the client reports.
func forwardLate(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(client, server) // by splice(2), so that the proxy takes little of the CPU time
		client.Close()
	}()
	for requests := bufio.NewReader(client); ; {
		req, err := http.ReadRequest(requests)
		if err != nil {
			return
		}
		sleepUntil(time.Now().Add(storeDelay))
		if req.Write(server) != nil {
			return
		}
	}
}
