package discover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
)

const (
	probeTimeout  = 2 * time.Second
	maxProbeBytes = 64 << 10
)

// ForeignError means that the server is a real ZooKeeper.
type ForeignError struct{ Server string }

func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s is a real ZooKeeper, which Weir does not use; nothing was changed there. "+
		"If all nodes are converted, stop it and start Weir's controllers in its place. %s", e.Server, config.MigrationAdvice)
}

// Status sends ZooKeeper's srvr command and returns the response.
func Status(ctx context.Context, server string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", server)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(conn, maxProbeBytes))
	switch {
	case len(text) > 0: // ZooKeeper may reset the connection after its response
		return string(text), nil
	case ctx.Err() != nil:
		return "", errors.New("no response in time")
	}
	return "", errors.Join(errNotZooKeeper, err)
}

var errNotZooKeeper = errors.New("it does not respond as a ZooKeeper server; use clientPort (usually 2181), not a broker's port")

// Identify returns nil if the server is Weir's listener.
func Identify(ctx context.Context, server string) error {
	status, err := Status(ctx, server)
	first, _, _ := strings.Cut(strings.ToLower(status), "\n")
	switch {
	case errors.Is(err, errNotZooKeeper):
		return errNotZooKeeper
	case err != nil:
		return err
	case strings.Contains(first, "weir") && strings.Contains(status, meaning.TextNotServing):
		return errors.New("it is not serving requests yet: a majority of the controllers must be up, and all of them in a new quorum")
	case strings.Contains(first, "weir"):
		return nil
	case strings.Contains(first, "zookeeper"), strings.Contains(first, "whitelist"):
		return &ForeignError{Server: server}
	}
	return errNotZooKeeper
}
