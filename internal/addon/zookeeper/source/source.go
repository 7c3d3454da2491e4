// Package source reads a cluster's znodes from a real ZooKeeper. It cannot write: the rest of the package sees the client only
// through an interface of three read operations.
//
//	source.go    the session, and reading a tree
//	settings.go  addresses, TLS and login from a broker's settings
//	digest.go    SASL DIGEST-MD5
package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/security/tlsconfig"
)

const (
	connectTimeout = 10 * time.Second
	sessionTimeout = 30 * time.Second
	maxResponse    = 256 << 20 // a list of children is not bound by the limit on a znode's data
	inFlight       = 128
)

type reader interface {
	Get(path string) ([]byte, *zk.Stat, error)
	Children(path string) ([]string, *zk.Stat, error)
	Sync(path string) (string, error)
}

// Session is a connection to one server. It does not reconnect.
type Session struct {
	reader reader
	chroot string
	close  func()
}

// Open connects to the first server that accepts a session. The session ends with ctx.
func Open(ctx context.Context, s *Settings) (*Session, error) {
	var failures []string
	for _, server := range s.Servers {
		session, err := s.open(ctx, server)
		if err == nil {
			return session, nil
		}
		failures = append(failures, server+": "+err.Error())
	}
	return nil, errors.New(strings.Join(failures, "; "))
}

// discardLog drops the library's log: its failures are also returned as errors.
type discardLog struct{}

func (discardLog) Printf(string, ...any) {}

func (s *Settings) open(ctx context.Context, server string) (*Session, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(connectTimeout, func() { cancel(errors.New("no response in time")) })
	defer timer.Stop()
	socket, err := s.dial(ctx, server)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		cancel(nil)
		return nil, err
	}
	if s.login != nil {
		socket = &digestConn{Conn: socket, login: *s.login, fail: cancel}
	}
	unused := make(chan net.Conn, 1)
	unused <- socket
	dial := func(string, string, time.Duration) (net.Conn, error) {
		select {
		case socket := <-unused:
			return socket, nil
		default:
			cancel(errors.New("the server closed the connection; check that it is ZooKeeper's client port, whether it needs TLS, and that it has a quorum"))
			return nil, zk.ErrConnectionClosed
		}
	}
	conn, _, err := zk.Connect([]string{server}, sessionTimeout, zk.WithDialer(dial), zk.WithLogger(discardLog{}), zk.WithMaxBufferSize(maxResponse))
	if err != nil {
		cancel(nil)
		return nil, errors.Join(err, socket.Close())
	}
	context.AfterFunc(ctx, func() { conn.Close(); socket.Close() })
	session := &Session{reader: conn, chroot: s.Chroot, close: func() { conn.Close(); cancel(nil) }}
	if _, err := conn.Sync("/"); err != nil {
		if errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrConnectionClosed) {
			<-ctx.Done() // for the cause
		}
		err = cmp.Or(context.Cause(ctx), explain(err))
		cancel(nil)
		return nil, err
	}
	return session, nil
}

func (s *Settings) dial(ctx context.Context, server string) (net.Conn, error) {
	if s.tls == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", server)
	}
	host, _, err := net.SplitHostPort(server)
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: tlsconfig.ForHost(s.tls, host)}).DialContext(ctx, "tcp", server)
}

// Chroot returns the path of the cluster, which is empty at the root.
func (s *Session) Chroot() string { return s.chroot }

// Close ends the session.
func (s *Session) Close() { s.close() }

func explain(err error) error {
	const sessionRequiresLogin = "-124" // the library has no name for this code
	// lint: the client library has no error value for this code
	if errors.Is(err, zk.ErrNoAuth) || strings.HasSuffix(err.Error(), sessionRequiresLogin) {
		return errors.New("ZooKeeper denies access; run this command with the broker's KAFKA_OPTS, which name its JAAS file")
	}
	return err
}

// pending is a znode that is yet to be read.
type pending struct {
	parent    *convert.Node
	name      string
	path      string
	selection convert.Selection
}

// Read returns the znodes that the conversion needs. A missing chroot gives an empty tree, and a znode that is deleted meanwhile
// is left out. Any other failure is an error.
func (s *Session) Read() (*convert.Node, error) {
	if _, err := s.reader.Sync("/"); err != nil { // the server may be behind its leader
		return nil, explain(err)
	}
	top := &convert.Node{Children: map[string]*convert.Node{}}
	for level := []pending{{parent: top, path: s.chroot, selection: convert.Needed()}}; len(level) > 0; {
		var (
			mu   sync.Mutex // guards next and the parents' children
			next []pending
		)
		group, failed := errgroup.WithContext(context.Background())
		group.SetLimit(inFlight)
		for _, p := range level {
			if failed.Err() != nil {
				break
			}
			group.Go(func() error {
				n, children, err := s.readNode(p)
				if errors.Is(err, zk.ErrNoNode) {
					return nil
				} else if err != nil {
					return fmt.Errorf("%s: %w", cmp.Or(p.path, "/"), explain(err))
				}
				mu.Lock()
				defer mu.Unlock()
				p.parent.Children[p.name], next = n, append(next, children...)
				return nil
			})
		}
		if err := group.Wait(); err != nil {
			return nil, err
		}
		level = next
	}
	return cmp.Or(top.Children[""], &convert.Node{}), nil
}

func (s *Session) readNode(p pending) (n *convert.Node, children []pending, err error) {
	path := cmp.Or(p.path, "/")
	data, stat, err := s.reader.Get(path)
	if err != nil {
		return nil, nil, err
	}
	n = &convert.Node{Data: data, Version: stat.Version, Created: stat.Czxid, ChildZxid: stat.Pzxid, ModifiedMs: stat.Mtime}
	if stat.NumChildren == 0 {
		return n, nil, nil
	}
	names, _, err := s.reader.Children(path)
	if err != nil {
		return nil, nil, err
	}
	n.Children = make(map[string]*convert.Node, len(names))
	for _, name := range names {
		if selection := p.selection.Child(name); selection == nil {
			n.Children[name] = &convert.Node{}
		} else {
			children = append(children, pending{n, name, p.path + "/" + name, selection})
		}
	}
	return n, children, nil
}

// FindNeighbours returns the znodes beside the chroot and beside each of its ancestors, except ZooKeeper's own.
func (s *Session) FindNeighbours() (found []string, err error) {
	parent := ""
	for _, own := range strings.Split(s.chroot, "/")[1:] {
		names, _, err := s.reader.Children(cmp.Or(parent, "/"))
		if err != nil {
			return found, fmt.Errorf("%s: %w", cmp.Or(parent, "/"), err)
		}
		for _, name := range names {
			if path := parent + "/" + name; name != own && path != "/zookeeper" {
				found = append(found, path)
			}
		}
		parent += "/" + own
	}
	return found, nil
}

// FindChroots returns the root and those of its children that hold a cluster, as far as they can be read.
func (s *Session) FindChroots() []string {
	names, _, err := s.reader.Children("/")
	if err != nil {
		return nil
	}
	var found []string
	for _, name := range append(names, "") {
		if _, _, err := s.reader.Get(strings.TrimSuffix("/"+name, "/") + "/cluster/id"); err == nil {
			found = append(found, "/"+name)
		}
	}
	return found
}
