package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/addon/backup/serve"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/cli"
)

var errTakenOver = errors.New("another command has taken this restore over, or has deleted its link")

// listen opens the port from which the brokers fetch.
func (s *session) listen(ctx context.Context) (net.Listener, serve.Options, error) {
	o := serve.Options{
		Repository: s.repository, ClusterID: s.source,
		Topics: s.plan.Topics, BytesPerSecond: s.o.BytesPerSecond,
	}
	local, err := s.findLocalHost(ctx)
	if err != nil {
		return nil, o, err
	}
	if o.Keys, err = serve.NewKeys(); err != nil {
		return nil, o, err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", cmp.Or(s.o.Listen, net.JoinHostPort(local, "0")))
	if err != nil {
		return nil, o, cli.Failf("--listen: %v", err)
	}
	o.Host, o.Port, err = chooseAdvertised(s.o.Advertise, listener.Addr().(*net.TCPAddr), local)
	if err != nil {
		listener.Close()
		return nil, o, err
	}
	s.address = net.JoinHostPort(o.Host, strconv.Itoa(int(o.Port)))
	return listener, o, nil
}

// findLocalHost returns this machine's address on its route to the brokers. Connecting a UDP socket sends nothing.
func (s *session) findLocalHost(ctx context.Context) (string, error) {
	cluster, err := s.client.Cluster(ctx, "describeCluster", false)
	if err != nil {
		return "", err
	}
	err = errors.New("the cluster lists no broker")
	for _, b := range cluster.Brokers {
		var conn net.Conn
		conn, err = new(net.Dialer).DialContext(ctx, "udp", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		if err == nil {
			return conn.LocalAddr().(*net.UDPAddr).IP.String(), conn.Close()
		}
	}
	return "", fmt.Errorf("this machine has no route to the brokers: %w", err)
}

func chooseAdvertised(flag string, bound *net.TCPAddr, local string) (string, int32, error) {
	if flag == "" && bound.IP.IsUnspecified() {
		return local, int32(bound.Port), nil
	}
	host, digits, splitErr := net.SplitHostPort(cmp.Or(flag, bound.String()))
	port, portErr := strconv.ParseUint(digits, 10, 16)
	if splitErr != nil || portErr != nil || host == "" || port == 0 {
		return "", 0, cli.Failf("--advertise %.300q is not HOST:PORT", flag)
	}
	return host, int32(port), nil
}

// selectNames returns the link's pattern. From then on, clients no longer create these topics automatically.
// A wider pattern holds up no others, because a link reserves only the names that its source has.
func (s *session) selectNames() string {
	var names []string
	for _, t := range s.plan.Topics {
		names = append(names, regexp.QuoteMeta(t.Name))
	}
	const maxBytes = 4096
	if pattern := strings.Join(names, "|"); len(pattern) <= maxBytes {
		return pattern
	}
	return ".*"
}

// openLink creates the link, or gives it this run's address and keys, and waits until a broker has connected.
func (s *session) openLink(ctx context.Context, o serve.Options) error {
	source, err := mirror.NewSource([]string{s.address}, o.Keys.ClientProperties)
	if err != nil {
		return cli.Failf("--advertise: %v", err)
	}
	link := mirror.Link{Name: s.link, Counter: 1, Source: source, SourceClusterID: o.ClusterID, Topics: s.selectNames()}
	err = s.retry(ctx, func() error {
		if old := s.view.State.Link(s.link); old != nil {
			link.Counter = old.Counter + 1
			link.BytesPerSecond = old.BytesPerSecond
		}
		return s.reader.Write(ctx, link.Edits())
	})
	if err != nil {
		return fmt.Errorf("the restore's mirror link cannot be stored: %w", err)
	}
	s.Printf("\nThe brokers fetch from %s, through the temporary mirror link %s.\n", s.address, s.link)
	return s.awaitContact(ctx, link.Counter)
}

func (s *session) awaitContact(ctx context.Context, counter int64) error {
	// A broker retries several times within this.
	const grace = 2 * time.Second
	began := time.Now()
	return s.await(ctx, func() (bool, error) {
		status, stored := s.view.Links[s.link], s.view.State.Link(s.link)
		isCurrent := status.Counter >= counter && stored != nil && stored.Counter >= counter
		switch {
		case isCurrent && status.Problem.Cause == "" && status.ContactAgeMs >= 0:
			return true, nil
		case isCurrent && status.Problem.Cause != "" && time.Since(began) > grace:
			return false, s.explainUnreachable(status.Problem.Message)
		case time.Since(began) > clusterTimeout:
			return false, s.explainUnreachable("no broker has reported on the link")
		}
		return false, nil
	})
}

func (s *session) explainUnreachable(reason string) error {
	return withHint(fmt.Errorf("the brokers cannot fetch from this command at %s: %s", s.address, reason),
		"run it where every broker can connect to it, such as on a broker's machine or in a pod of the cluster; "+
			"--listen HOST:PORT chooses a port that the firewall allows, and --advertise HOST:PORT a forwarded one")
}

func (s *session) deleteLink(ctx context.Context) error {
	err := s.retry(ctx, func() error { return s.reader.Write(ctx, mirror.DeleteLink(s.link)) })
	if err != nil {
		return fmt.Errorf("the mirror link %s cannot be deleted: %w", s.link, err)
	}
	return s.retry(ctx, func() error {
		if s.view.State.Link(s.link) != nil {
			return fmt.Errorf("the mirror link %s is still listed", s.link)
		}
		return nil
	})
}
