// Package clientsettings is weir user settings: it writes the recommended settings for a client library, with the login
// of a SCRAM user or without one. test/kafka/clients gives them to the libraries, and lets machines die.
package clientsettings

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
)

// The range of Request.Timeout. librdkafka takes no less, and Java's default is no longer.
const (
	MinTimeout = time.Second
	MaxTimeout = 30 * time.Second
)

// Request says whose settings are wanted, and in which form.
type Request struct {
	User         string // "" for settings without a login
	Library      Library
	File         string        // "" for standard output
	Timeout      time.Duration // of a request; the other timeouts are multiples of it
	ReadPassword func(context.Context, *cli.Env) (string, error)
}

// settings is all that the output may hold. Nothing else of the profile can get into it.
// The templates use its exported fields and methods.
type settings struct {
	Servers        []string
	Protocol       string
	Authority      string // PEM; "" without TLS, or if the system's authorities apply
	AuthorityFile  string // for a library that cannot hold the authority itself
	Mechanism      string
	User, Password string
	Registry       []string // URLs
	Timeout        time.Duration
}

// UsesTLS reports whether the connections to brokers are encrypted.
func (s settings) UsesTLS() bool { return strings.HasSuffix(s.Protocol, "SSL") }

func (s settings) usesSASL() bool { return strings.HasPrefix(s.Protocol, "SASL_") }

// Millis returns a multiple of the timeout in milliseconds.
func (s settings) Millis(factor float64) string {
	return strconv.Itoa(int(factor * float64(s.Timeout.Milliseconds())))
}

// Run writes the settings. It first checks a user's password by a login.
func Run(ctx context.Context, e *cli.Env, o client.Options, r Request) error {
	c, err := client.Connect(o)
	if err != nil {
		return err
	}
	defer c.Close()
	s, err := readProfile(c, r)
	if err != nil {
		return err
	}
	s.AuthorityFile, err = r.planFiles(s)
	if err != nil {
		return err
	}
	if r.User != "" {
		if err := addLogin(ctx, e, c, r, &s); err != nil {
			return err
		}
	}
	s.Registry, err = findRegistry(ctx, e, c, s)
	if err != nil {
		return err
	}
	s.Servers, err = addSpareServers(ctx, c, s.Servers)
	if err != nil {
		return err
	}
	text, err := s.format(r.Library)
	if err != nil {
		return err
	}
	for _, warning := range s.listWarnings(r.Library) {
		e.Errorf("Warning: %s.", warning)
	}
	return r.write(e, s, text)
}

func readProfile(c *client.Client, r Request) (s settings, err error) {
	s.Servers, s.Protocol, s.Timeout = c.Seeds(), c.Props.Protocol(), r.Timeout
	if r.User != "" && !s.usesSASL() {
		return s, &cli.Failure{
			Text: "this connection uses " + s.Protocol + ", where nobody logs in with a password", Code: 1,
			Hint: "leave out the user, or give the --profile or --command-config of a listener with SASL_SSL",
		}
	}
	if s.UsesTLS() {
		s.Authority, err = c.Props.Authorities()
	}
	return s, err
}

// enoughServers lets an application start while two machines are down.
const enoughServers = 3

// addSpareServers adds advertised addresses to a single one, whose machine may be dead when the application starts.
func addSpareServers(ctx context.Context, c *client.Client, servers []string) ([]string, error) {
	if len(servers) > 1 {
		return servers, nil
	}
	req := client.BrokersRequest()
	cluster, err := client.SendTo[*kmsg.MetadataResponse](ctx, c, "describeCluster", client.AnyNode, req)
	if err != nil {
		return nil, err
	}
	if len(cluster.Brokers) == 1 {
		return servers, nil
	}
	for _, b := range cluster.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		if len(servers) < enoughServers && !slices.Contains(servers, address) {
			servers = append(servers, address)
		}
	}
	return servers, nil
}

// findRegistry returns no URL if the user cannot safely log in at one, and then says why.
func findRegistry(ctx context.Context, e *cli.Env, c *client.Client, s settings) ([]string, error) {
	var hosts []string
	for _, server := range s.Servers {
		host, _, err := net.SplitHostPort(server)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, host)
	}
	urls, err := schemas.FindForLogin(ctx, c, hosts, s.Mechanism)
	if err == nil && strings.Contains(s.User, ":") {
		e.Errorf("Warning: the schema registry is left out: HTTP has no login for a name with a colon.")
		return nil, nil
	}
	switch {
	case errors.Is(err, schemas.ErrNotForLogins), errors.Is(err, schemas.ErrOutOfReach),
		errors.Is(err, schemas.ErrUndisclosed):
		e.Errorf("Warning: the schema registry is left out: %v.", err)
		return nil, nil
	case errors.Is(err, schemas.ErrNoRegistry):
		return nil, nil
	}
	return urls, err
}
