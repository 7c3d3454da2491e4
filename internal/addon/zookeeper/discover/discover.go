// Package discover finds a cluster through Weir's ZooKeeper listener: from a connect string such as host:2181/myKafka to the
// cluster id, the controllers and the live brokers. It opens no session on a real ZooKeeper.
//
//	discover.go  connect strings, and reading the znodes
//	probe.go     the srvr command, which tells Weir from ZooKeeper
//	znodes.go    the JSON of the znodes
package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

const (
	defaultPort    = "2181"
	sessionTimeout = 6 * time.Second
	maxResponse    = 4 << 20
)

// Connect is a parsed connect string.
type Connect struct {
	Servers []string // host:port
	Chroot  string   // "" or "/path"
}

// Parse reads host[:port],…[/chroot].
func Parse(text string) (Connect, error) {
	var c Connect
	if strings.Contains(text, "://") {
		return c, errors.New("write it without a scheme; example: localhost:2181")
	}
	servers, chroot, _ := strings.Cut(strings.TrimSpace(text), "/")
	if chroot != "" {
		c.Chroot = "/" + chroot
		if strings.ContainsAny(chroot, ":,") {
			return c, errors.New("write the chroot once, after the last address: host1:2181,host2:2181/path")
		}
		for part := range strings.SplitSeq(chroot, "/") {
			if part == "" || part == "." || part == ".." {
				return c, fmt.Errorf("the chroot %q is not a valid path", c.Chroot)
			}
		}
	}
	for server := range strings.SplitSeq(servers, ",") {
		if server = strings.TrimSpace(server); server == "" {
			continue
		}
		host, port, err := net.SplitHostPort(server)
		if err != nil {
			host, port = strings.Trim(server, "[]"), defaultPort
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || !isHost(host) {
			return c, fmt.Errorf("%q is not of the form host:port; separate several with commas", server)
		}
		c.Servers = append(c.Servers, net.JoinHostPort(cmp.Or(host, "localhost"), port))
	}
	if c.Servers == nil {
		return c, errors.New("it names no server; example: localhost:2181")
	}
	return c, nil
}

// isHost rejects a flag, or a list with another separator, which no retry would resolve.
func isHost(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || !strings.HasPrefix(host, "-") && !strings.ContainsAny(host, ":; \t\"'#")
}

// Cluster is what the znodes say.
type Cluster struct {
	ID          string
	Controllers []Node // the voters, by id
	Brokers     []Node // the live ones, by id
	Dynamic     bool   // the voters are stored in the metadata log
	Unused      bool   // it has no live broker, and no topic that User:ANONYMOUS may see
	// Unrooted is set when the chroot does not exist yet and the cluster was read at the root. See CreateChroot.
	Unrooted bool
}

// ChrootError means that the server shows its cluster under another path.
type ChrootError struct {
	Server string
	Asked  string
	Served string
}

func (e *ChrootError) Error() string {
	return fmt.Sprintf("%s serves its cluster under %s, not under %s; these controllers serve only one cluster",
		e.Server, cmp.Or(e.Served, "/"), cmp.Or(e.Asked, "/"))
}

// Read returns the cluster from the first server that serves it. A *ForeignError or *ChrootError is final; other errors may pass.
func Read(ctx context.Context, c Connect) (*Cluster, error) {
	var cluster *Cluster
	err := withSession(ctx, c, func(s *session) (err error) {
		cluster, err = s.read(c.Chroot)
		return err
	})
	return cluster, err
}

// CreateChroot creates the chroot, as the first broker of a cluster does.
func CreateChroot(ctx context.Context, c Connect) error {
	return withSession(ctx, c, func(s *session) error {
		switch _, err := s.conn.Create(c.Chroot, nil, 0, zk.WorldACL(zk.PermAll)); {
		case errors.Is(err, zk.ErrNoAuth):
			return fmt.Errorf("User:ANONYMOUS may not create %s; add weir.zookeeper.chroot=%[1]s to the controllers' file and restart them", c.Chroot)
		case err != nil && !errors.Is(err, zk.ErrNodeExists):
			return fmt.Errorf("creating %s: %w", c.Chroot, err)
		}
		return nil
	})
}

type session struct {
	conn   *zk.Conn
	server string
}

// withSession runs use on the servers in the order in which they respond, until it succeeds.
func withSession(ctx context.Context, c Connect, use func(*session) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		server string
		err    error
	}
	results := make(chan result, len(c.Servers))
	for _, server := range c.Servers {
		go func() { results <- result{server, Identify(ctx, server)} }()
	}
	var failures []string
	for range c.Servers {
		r := <-results
		if r.err == nil {
			r.err = runSession(ctx, r.server, use)
		}
		if r.err == nil || IsFinal(r.err) {
			return r.err
		}
		failures = append(failures, r.server+": "+r.err.Error())
	}
	return errors.New(strings.Join(failures, "; "))
}

// IsFinal reports whether a retry cannot help.
func IsFinal(err error) bool {
	return errors.As(err, new(*ForeignError)) || errors.As(err, new(*ChrootError))
}

// discardLog drops the library's log: its failures are also returned as errors.
type discardLog struct{}

func (discardLog) Printf(string, ...any) {}

func runSession(ctx context.Context, server string, use func(*session) error) error {
	ctx, cancel := context.WithTimeout(ctx, sessionTimeout)
	defer cancel()
	dial := func(network, _ string, _ time.Duration) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, server)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	}
	conn, _, err := zk.Connect([]string{server}, sessionTimeout, zk.WithDialer(dial), zk.WithLogger(discardLog{}),
		zk.WithMaxBufferSize(maxResponse))
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(&session{conn, server})
}

func (s *session) read(chroot string) (*Cluster, error) {
	cluster := &Cluster{}
	root, err := s.findRoot(chroot)
	if err != nil {
		return nil, err
	}
	if cluster.Unrooted = root != chroot; cluster.Unrooted && root != "" {
		return nil, &ChrootError{Server: s.server, Asked: chroot, Served: root}
	}
	data, _, err := s.conn.Get(root + "/cluster/id")
	if err == nil {
		cluster.ID, err = parseClusterID(data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s/cluster/id: %w", root, err)
	}
	if cluster.Controllers, err = s.nodes(root + "/controllers"); err != nil {
		return nil, err
	}
	if cluster.Brokers, err = s.nodes(root + "/brokers/ids"); err != nil {
		return nil, err
	}
	if len(cluster.Controllers) == 0 {
		return nil, errors.New("it lists no controllers. If it has an authorizer, that denies User:ANONYMOUS, as which zookeeper.connect is read, " +
			`DESCRIBE on the cluster: allow only that, as in docs/operate/zookeeper.md, "SASL and ACLs"`)
	}
	if cluster.Unrooted && len(cluster.Brokers) > 0 {
		return nil, &ChrootError{Server: s.server, Asked: chroot}
	}
	if len(cluster.Brokers) == 0 {
		isShown, topics, err := s.conn.Exists(root + "/brokers/topics")
		if err != nil {
			return nil, fmt.Errorf("%s/brokers/topics: %w", root, err)
		}
		cluster.Unused = isShown && topics.NumChildren == 0
	}
	cluster.Dynamic = slices.ContainsFunc(cluster.Controllers, func(n Node) bool { return n.kraftVersion > 0 })
	return cluster, nil
}

// findRoot returns the path under which the server shows its cluster: the chroot if it is there, else the end of the only branch.
func (s *session) findRoot(chroot string) (string, error) {
	const maxDepth = 32
	if found, _, err := s.conn.Exists(chroot + "/cluster/id"); found || err != nil {
		return chroot, err
	}
	path := ""
	for range maxDepth {
		if found, _, err := s.conn.Exists(path + "/cluster/id"); found || err != nil {
			return path, err
		}
		children, _, err := s.conn.Children(cmp.Or(path, "/"))
		if err != nil {
			return "", err
		}
		if children = slices.DeleteFunc(children, func(c string) bool { return path == "" && c == "zookeeper" }); len(children) != 1 {
			break
		}
		path += "/" + children[0]
	}
	return "", errors.New("it serves no cluster yet")
}

// nodes reads the children of path. One that disappears meanwhile is left out.
func (s *session) nodes(path string) ([]Node, error) {
	names, _, err := s.conn.Children(path)
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	host, _, err := net.SplitHostPort(s.server)
	if err != nil {
		return nil, err
	}
	var nodes []Node
	for _, name := range names {
		data, _, err := s.conn.Get(path + "/" + name)
		if errors.Is(err, zk.ErrNoNode) {
			continue
		}
		var n Node
		if err == nil {
			n, err = parseNode(name, data, host)
		}
		if err != nil {
			return nil, fmt.Errorf("%s/%s: %w", path, name, err)
		}
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes, nil
}
