package client

import (
	"bytes"
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// observedConn decodes the responses for Options.Observe. It relies on the library writing one request with each Write.
type observedConn struct {
	net.Conn
	observe  func(address string, resp kmsg.Response)
	received bytes.Buffer

	mu   sync.Mutex
	sent [256]requestHeader // by the low byte of the correlation id; a map would grow with acks=0
}

type requestHeader struct {
	key, version int16
	id           int32
}

func (c *observedConn) Write(p []byte) (int, error) {
	r := kbin.Reader{Src: p}
	r.Int32() // the size
	h := requestHeader{r.Int16(), r.Int16(), r.Int32()}
	c.mu.Lock()
	c.sent[byte(h.id)] = h
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *observedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	b := &c.received
	for b.Write(p[:n]); b.Len() >= 4 && b.Len()-4 >= int(binary.BigEndian.Uint32(b.Bytes())); {
		c.decode(kbin.Reader{Src: b.Next(int(binary.BigEndian.Uint32(b.Next(4))))})
	}
	return n, err
}

// decode ignores a malformed response, which the library reports.
func (c *observedConn) decode(r kbin.Reader) {
	id := r.Int32()
	c.mu.Lock()
	h := c.sent[byte(id)]
	c.mu.Unlock()
	if key := kmsg.Key(h.key); h.id == id && (key == kmsg.Produce || key == kmsg.Fetch || key == kmsg.Metadata) {
		resp := key.Response()
		if resp.SetVersion(h.version); resp.IsFlexible() {
			kmsg.SkipTags(&r)
		}
		if resp.ReadFrom(r.Src) == nil {
			c.observe(c.RemoteAddr().String(), resp)
		}
	}
}
