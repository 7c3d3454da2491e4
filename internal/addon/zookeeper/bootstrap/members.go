package bootstrap

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/config"
)

const (
	memberTimeout    = 2 * time.Second
	maxResponseBytes = 1 << 20
	emptyHeader      = "Zookeeper version: Weir\nMode: unformatted\n"
)

// emptyStatus is how a member with an empty directory responds to ZooKeeper's srvr command on its controller port.
func emptyStatus(id int32, members []config.Voter) string {
	var ids []int32
	for _, m := range members {
		ids = append(ids, m.ID-config.EnsembleBaseID)
	}
	return fmt.Sprintf("%sServer id: %d\nMembers: %v\n", emptyHeader, id-config.EnsembleBaseID, ids)
}

// serveStatus responds to srvr until stop is called, which also frees the port.
func serveStatus(ctx context.Context, at config.Listener, status string) (stop func(), err error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", config.HostPort{Host: at.Host, Port: at.Port}.String())
	if err != nil {
		return nil, fmt.Errorf("the port of this member's server.N line: %w; check myid, and that this member is not running already", err)
	}
	stopped, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for stopped.Err() == nil {
			if conn, err := listener.Accept(); err == nil {
				respond(stopped, conn, status)
			} else if !errors.Is(err, net.ErrClosed) {
				time.Sleep(retryInterval)
			}
		}
	}()
	return func() {
		cancel()
		listener.Close()
		<-done
	}, nil
}

// respond serves one connection. The other member retries if this fails.
func respond(ctx context.Context, conn net.Conn, status string) {
	ctx, cancel := context.WithTimeout(ctx, retryInterval)
	defer cancel()
	defer conn.Close()
	context.AfterFunc(ctx, func() { conn.Close() })
	var command [4]byte
	if _, err := io.ReadFull(conn, command[:]); err == nil && string(command[:]) == "srvr" {
		_, _ = io.WriteString(conn, status)
	}
}

// askMember asks as a Kafka client first, because a running controller would log srvr as a bad frame.
func askMember(ctx context.Context, m config.Voter, members []config.Voter) report {
	r := report{member: m}
	if r.clusterID, r.err = describeCluster(ctx, m.String()); !errors.Is(r.err, errNoController) {
		return r
	}
	status, err := discover.Status(ctx, m.String())
	switch {
	case status == emptyStatus(m.ID, members):
		r.err = nil
	case strings.HasPrefix(status, emptyHeader):
		r.err = fmt.Errorf("its myid or server.N lines differ from this member's: %q", strings.TrimPrefix(status, emptyHeader))
	case err != nil:
		r.err = fmt.Errorf("%w, and a real ZooKeeper cannot be a member", errNoController)
	}
	return r
}

var errNoController = errors.New("it does not respond as a controller")

// describeCluster returns the cluster id of a running controller.
func describeCluster(ctx context.Context, address string) (string, error) {
	const controllerEndpoints = 2
	req := kmsg.NewPtrDescribeClusterRequest()
	req.Version, req.EndpointType = 1, controllerEndpoints
	resp := &kmsg.DescribeClusterResponse{Version: req.Version}
	if err := request(ctx, address, req, resp); err != nil {
		return "", err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return "", err
	}
	if resp.ClusterID == "" {
		return "", errors.New("it reports no cluster id")
	}
	return resp.ClusterID, nil
}

// request sends one request of a flexible version to a PLAINTEXT controller listener.
func request(ctx context.Context, address string, req kmsg.Request, resp kmsg.Response) error {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("weir")).AppendRequest(nil, req, 0)); err != nil {
		return errNoController
	}
	const headerBytes = 5 // correlation id and no tagged fields
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil || size < headerBytes || size > maxResponseBytes {
		return errNoController
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil || resp.ReadFrom(frame[headerBytes:]) != nil {
		return errNoController
	}
	return nil
}
