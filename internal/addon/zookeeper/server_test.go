package zookeeper_test

import (
	"bytes"
	"errors"
	"io"
	"log"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper"
	"weir/internal/addon/zookeeper/jute"
)

func (f *fixture) library() *zk.Conn {
	f.t.Helper()
	conn, _, err := zk.Connect([]string{f.Addr().String()}, testTimeout, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(conn.Close)
	return conn
}

func TestOperations(t *testing.T) {
	conn, open := start(t, zookeeper.Options{}).library(), zk.WorldACL(zk.PermAll)
	if err := conn.AddAuth("digest", []byte("user:password")); err != nil {
		t.Fatal(err)
	}
	if path, err := conn.Create("/a", []byte("one"), 0, open); path != "/a" || err != nil {
		t.Fatal(path, err)
	}
	if path, err := conn.Create("/a/", nil, zk.FlagSequence, open); path != "/a/0000000000" || err != nil {
		t.Fatal(path, err)
	}
	if stat, err := conn.Set("/a", []byte("four"), 0); err != nil || stat.Version != 1 || stat.DataLength != 4 {
		t.Fatal(stat, err)
	}
	want := zk.Stat{Czxid: 1, Mzxid: 3, Pzxid: 2, Version: 1, Cversion: 1, DataLength: 4, NumChildren: 1}
	if data, stat, err := conn.Get("/a"); err != nil || string(data) != "four" || *stat != want {
		t.Fatal(data, stat, err)
	}
	if names, stat, err := conn.Children("/a"); err != nil || !slices.Equal(names, []string{"0000000000"}) || *stat != want {
		t.Fatal(names, stat, err)
	}
	if acl, stat, err := conn.GetACL("/a"); err != nil || !slices.Equal(acl, open) || *stat != want {
		t.Fatal(acl, stat, err)
	}
	if path, err := conn.Sync("/a"); path != "/a" || err != nil {
		t.Fatal(path, err)
	}
	if err := conn.Delete("/a", -1); !errors.Is(err, zk.ErrNotEmpty) {
		t.Fatal(err)
	}
	if _, err := conn.Create("/secret", nil, 0, zk.DigestACL(zk.PermAll, "user", "password")); !errors.Is(err, zk.ErrInvalidACL) {
		t.Fatal(err)
	}
}

func TestMulti(t *testing.T) {
	conn := start(t, zookeeper.Options{}).library()
	create := &zk.CreateRequest{Path: "/a", Acl: zk.WorldACL(zk.PermAll)}
	set := &zk.SetDataRequest{Path: "/a", Version: -1}
	results, _ := conn.Multi(create, &zk.CheckVersionRequest{Path: "/a", Version: 5}, set)
	if len(results) != 3 || results[0].Error != nil || !errors.Is(results[1].Error, zk.ErrBadVersion) || results[2].Error == nil {
		t.Fatalf("%+v", results)
	}
	results, err := conn.Multi(create, &zk.CheckVersionRequest{Path: "/a"}, set, &zk.DeleteRequest{Path: "/a", Version: 1})
	if err != nil || len(results) != 4 || results[0].String != "/a" || results[2].Stat.Version != 1 {
		t.Fatalf("%+v, %v", results, err)
	}
}

func TestIdleClientIsNotifiedOfEveryChange(t *testing.T) {
	f := start(t, zookeeper.Options{})
	f.tree.Put("/n", "0")
	const last = 2000
	conn := f.library()
	for started := false; ; started = true {
		data, _, event, err := conn.GetW("/n")
		if err != nil {
			t.Fatal(err)
		}
		if string(data) == strconv.Itoa(last) {
			return
		}
		if !started {
			go func() {
				for i := range last {
					f.tree.Put("/n", strconv.Itoa(i+1))
				}
			}()
		}
		select {
		case <-event:
		case <-time.After(testTimeout):
			t.Fatalf("no event after reading %s", data)
		}
	}
}

func wantEvents(t *testing.T, got []jute.Event, want ...jute.Event) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("events %v, want %v", got, want)
	}
}

func TestWatchFiresOnceAndBeforeTheResponse(t *testing.T) {
	f := start(t, zookeeper.Options{})
	c := f.connect()
	c.call(jute.ErrNoNode, jute.OpExists, "/a", true)
	c.call(jute.ErrNoNode, jute.OpGetData, "/b", true) // sets no watch
	f.tree.Put("/b", "")
	f.tree.Put("/a", "")
	wantEvents(t, c.call(jute.OK, jute.OpGetChildren, "/a", true), jute.Event{Type: jute.NodeCreated, Path: "/a"})
	f.tree.Put("/a", "the watch on its data has fired already")
	wantEvents(t, c.call(jute.OK, jute.OpGetData, "/a", true))
	wantEvents(t, c.call(jute.OK, jute.OpDelete, "/a", -1), jute.Event{Type: jute.NodeDeleted, Path: "/a"})

	c.call(jute.OK, jute.OpGetChildren2, "/b", true)
	c.call(jute.OK, jute.OpGetData, "/b", true)
	c.call(jute.OK, jute.OpCheckWatches, "/b", jute.WatchData)
	c.call(jute.OK, jute.OpRemoveWatches, "/b", jute.WatchData)
	c.call(jute.ErrNoWatcher, jute.OpRemoveWatches, "/b", jute.WatchData)
	f.tree.Put("/b", "changed")
	f.tree.Put("/b/c", "")
	wantEvents(t, c.call(jute.OK, jute.OpPing), jute.Event{Type: jute.NodeChildrenChanged, Path: "/b"})
}

func TestSessionResumesOnANodeThatCatchesUp(t *testing.T) {
	f := start(t, zookeeper.Options{CatchUpTimeout: testTimeout})
	f.tree.Put("/same", "")
	c := f.dial()
	c.sendConnect(2, 77, true)
	f.tree.Put("/changed", "")
	if got, want := c.receive(), encode(0, 40_000, int64(77), "0123456789abcdef", false); !bytes.Equal(got, want) {
		t.Fatalf("response %x, want %x", got, want)
	}
	if client := <-f.opened; !client.Resumed || client.Local.String() != f.Addr().String() {
		t.Fatalf("the backend sees %+v", client)
	}
	f.tree.Put("/changed", "again")
	f.tree.Put("/new", "")
	none := []string{}
	events := c.call(jute.OK, jute.OpSetWatches2, int64(2),
		[]string{"/same", "/changed", "/gone"}, []string{"/new", "/later"}, []string{"/", "/changed"}, none, none)
	wantEvents(t, events, jute.Event{Type: jute.NodeCreated, Path: "/new"}, jute.Event{Type: jute.NodeDeleted, Path: "/gone"},
		jute.Event{Type: jute.NodeDataChanged, Path: "/changed"}, jute.Event{Type: jute.NodeChildrenChanged, Path: "/"})
	f.tree.Put("/later", "")
	f.tree.Put("/same", "no longer")
	wantEvents(t, c.call(jute.OK, jute.OpClose),
		jute.Event{Type: jute.NodeCreated, Path: "/later"}, jute.Event{Type: jute.NodeDataChanged, Path: "/same"})
	c.wantClosed()
}

func TestBadRequestsKeepTheConnection(t *testing.T) {
	const addWatch, flagContainer = 106, 4
	c := start(t, zookeeper.Options{}).connect()
	c.call(jute.ErrUnimplemented, addWatch, "/", 0)
	c.call(jute.ErrUnimplemented, jute.OpCreate, "/a", "", 0, flagContainer)
	c.call(jute.ErrBadArguments, jute.OpGetData, "/a/../b", false)
	c.call(jute.ErrBadArguments, jute.OpDelete, "a", -1)
	c.call(jute.ErrAuthFailed, jute.OpSASL, "")
	c.call(jute.OK, jute.OpExists, "/", false)
}

func TestClosedConnectionsAreExplained(t *testing.T) {
	for want, send := range map[string]func(*fixture) rawClient{
		"this is a Kafka client": func(f *fixture) rawClient {
			c := f.dial()
			c.send(int16(18), int16(0), 1, int16(-1))
			return c
		},
		"uses TLS": func(f *fixture) rawClient {
			c := f.dial()
			c.sendRaw([]byte{0x16, 3, 1, 2, 0})
			return c
		},
		"has seen zxid 0x9": func(f *fixture) rawClient {
			c := f.dial()
			c.sendConnect(9, 0)
			return c
		},
		"exceeds the limit of 1048576": func(f *fixture) rawClient {
			c := f.connect()
			c.sendRaw(encode(1<<20 + 1))
			return c
		},
		"no room for a message": func(f *fixture) rawClient {
			c := f.connect()
			c.sendRaw(encode(1 << 20))
			return c
		},
		"malformed": func(f *fixture) rawClient {
			c := f.connect()
			c.send(1, jute.OpGetData, 1000)
			return c
		},
		"limit=zookeeper_connections used=2 max=2": func(f *fixture) rawClient {
			f.connect()
			f.connect()
			return f.dial()
		},
	} {
		t.Run(want, func(t *testing.T) {
			f := start(t, zookeeper.Options{CatchUpTimeout: time.Millisecond, MaxConnections: 2, MaxBufferedBytes: 100_000})
			send(f).wantClosed()
			f.wantLog(want)
		})
	}
}

func TestIdleConnectionTimesOut(t *testing.T) {
	f := start(t, zookeeper.Options{MinSessionTimeout: time.Millisecond, MaxSessionTimeout: 200 * time.Millisecond})
	silent, idle := f.dial(), f.connect()
	silent.wantClosed()
	idle.wantClosed()
	f.wantLog("sent or read nothing for 200ms")
}

func TestWatchLimits(t *testing.T) {
	f := start(t, zookeeper.Options{MaxWatchBytes: 300, MaxTotalWatchBytes: 400})
	a, b := f.connect(), f.connect()
	for _, path := range []string{"/1", "/2", "/2"} {
		a.call(jute.ErrNoNode, jute.OpExists, path, true)
	}
	a.call(jute.ErrSystem, jute.OpExists, "/3", true)
	f.wantLog("the connection has 2 watches")
	b.call(jute.ErrNoNode, jute.OpExists, "/1", true)
	b.call(jute.ErrSystem, jute.OpExists, "/2", true)
	f.wantLog("the watches of all connections")
	a.send(1, jute.OpSetWatches, int64(0), []string{}, []string{"/3"}, []string{})
	a.wantClosed()
	for f.Connections() > 1 {
		b.call(jute.OK, jute.OpPing)
	}
	b.call(jute.ErrNoNode, jute.OpExists, "/2", true)
}

// Watches that fire as they are restored take memory until the client has read their events.
func TestRestoredWatchesAreLimitedWhenTheyFire(t *testing.T) {
	c := start(t, zookeeper.Options{MaxWatchBytes: 300}).connect()
	for range 2 {
		wantEvents(t, c.call(jute.OK, jute.OpSetWatches, int64(0), []string{"/1", "/2", "/2"}, []string{}, []string{}),
			jute.Event{Type: jute.NodeDeleted, Path: "/1"}, jute.Event{Type: jute.NodeDeleted, Path: "/2"})
	}
	c.send(1, jute.OpSetWatches, int64(0), []string{"/1", "/2", "/3"}, []string{}, []string{})
	c.wantClosed()
}

func TestClientThatDoesNotReadBlocksNobody(t *testing.T) {
	f := start(t, zookeeper.Options{})
	f.tree.Put("/big", strings.Repeat("x", 1<<20))
	stalled, other := f.connect(), f.connect()
	stalled.call(jute.ErrNoNode, jute.OpExists, "/a", true)
	other.call(jute.ErrNoNode, jute.OpExists, "/a", true)
	for range 200 {
		stalled.send(1, jute.OpGetData, "/big", false)
	}
	stalled.receive()
	f.tree.Put("/a", "")
	wantEvents(t, other.call(jute.OK, jute.OpGetData, "/big", false), jute.Event{Type: jute.NodeCreated, Path: "/a"})
}

func TestFourLetterWords(t *testing.T) {
	f := start(t, zookeeper.Options{Mode: func() string { return "leader" }})
	f.tree.Put("/a", "")
	for word, want := range map[string]string{
		"ruok": "imok",
		"srvr": "Zookeeper version: 3.4.14-Weir-1.2\nReceived: 0\n",
		"stat": "Zxid: 0x1\nMode: leader\n",
		"mntr": "zk_packets_received\t0\n",
		"dump": "dump is not executed",
	} {
		c := f.dial()
		c.sendRaw([]byte(word + "\n"))
		if got, err := io.ReadAll(c); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %q, %v", word, got, err)
		}
	}
}
