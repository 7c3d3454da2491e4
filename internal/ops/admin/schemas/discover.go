package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
)

// How long a silent broker is waited for after another has responded, with a URL or without one.
const (
	waitWithURL    = 200 * time.Millisecond
	waitWithoutURL = 3 * time.Second
)

// ErrNoRegistry means that the settings name no registry, and that the cluster has none for this client.
var ErrNoRegistry = errors.New("no schema registry is configured")

// Causes that may accompany ErrNoRegistry.
var (
	ErrOutOfReach  = errors.New("the cluster's registry is out of reach")
	ErrUndisclosed = errors.New("the request for its address was denied")
)

// Discover returns a client of the cluster's own registry. It has c's login and TLS settings, and like c uses no proxy.
// The registry's keys in c's properties are ignored, since they may be meant for another one.
func Discover(ctx context.Context, c *client.Client, limits Limits) (*sr.Client, error) {
	urls, servers, err := findURLs(ctx, c)
	if err != nil {
		return nil, err
	}
	mechanism, authorize, err := c.HTTPLogin()
	if err != nil {
		return nil, err
	}
	var login []sr.ClientOpt
	if authorize != nil && !slices.ContainsFunc(urls, func(u string) bool { return exposesLogin(u, c.Props.Protocol(), mechanism) }) {
		login = append(login, sr.PreReq(authorize))
	}
	ssl := client.Properties{}
	if strings.HasSuffix(c.Props.Protocol(), "SSL") {
		ssl = c.Props
	}
	transport, err := newTransport(ssl)
	if err != nil {
		return nil, err
	}
	return newClient(&ownTransport{next: transport, servers: servers}, limits, append(login, sr.URLs(urls...)))
}

// exposesLogin reports whether sending a password or token to a URL would protect it less than the Kafka connection does.
func exposesLogin(address, protocol, mechanism string) bool {
	switch {
	case isLoopback(address):
		return false
	case protocol == "SASL_SSL":
		return !strings.HasPrefix(address, "https://")
	}
	return strings.HasPrefix(mechanism, "SCRAM") // even with https, since the URL arrived unprotected
}

func findURLs(ctx context.Context, c *client.Client) (urls, servers []string, err error) {
	req := client.BrokersRequest()
	cluster, err := client.SendTo[*kmsg.MetadataResponse](ctx, c, "describeCluster", client.AnyNode, req)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		url, server string
		err         error
	}
	results := make(chan result)
	for _, b := range cluster.Brokers {
		go func() {
			address, server, err := readURL(ctx, c, b)
			results <- result{address, server, err}
		}()
	}
	for range cluster.Brokers {
		switch r := <-results; {
		case r.err == nil:
			urls, servers = append(urls, r.url), append(servers, r.server)
			time.AfterFunc(waitWithURL, cancel)
		case errors.Is(r.err, ErrNoRegistry):
			err = cmp.Or(err, r.err)
			time.AfterFunc(waitWithoutURL, cancel)
		case ctx.Err() != nil:
			err = errors.New("a broker that may have the schema registry does not respond")
		default:
			err = r.err
		}
	}
	switch {
	case len(urls) > 0:
		return urls, servers, nil
	case err == nil:
		return nil, nil, errors.New("the cluster has no live broker")
	}
	return nil, nil, err
}

func readURL(ctx context.Context, c *client.Client, b kmsg.MetadataResponseBroker) (address, server string, err error) {
	req := client.ConfigsRequest([]string{config.RegistryURLReport, config.RegistryServerReport}, client.BrokerResource(b.NodeID))
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", b.NodeID, req)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return "", "", ErrNoRegistry
	} else if err != nil {
		return "", "", err
	}
	resource, err := client.Single(resp.Resources)
	if err != nil {
		return "", "", err
	}
	values := client.ValuesOf(resource)
	switch address = values[config.RegistryURLReport]; {
	case resource.ErrorCode == kerr.ClusterAuthorizationFailed.Code:
		return "", "", fmt.Errorf("%w, and broker %d does not say whether it has one: %w",
			ErrNoRegistry, b.NodeID, ErrUndisclosed)
	case resource.ErrorCode != 0:
		return "", "", fmt.Errorf("%w, and broker %d does not say whether it has one: %s", ErrNoRegistry, b.NodeID,
			client.Refused(resource.ErrorCode, resource.ErrorMessage).Error())
	case address == "":
		return "", "", ErrNoRegistry
	case isLoopback(address) && !isThisMachine(ctx, b.Host): // the same port here may be another registry, with other ids
		return "", "", fmt.Errorf("%w, and %w: that of broker %d listens only on its own machine",
			ErrNoRegistry, ErrOutOfReach, b.NodeID)
	default:
		return address, values[config.RegistryServerReport], nil
	}
}

func isLoopback(address string) bool {
	u, err := url.Parse(address)
	return err == nil && config.IsLoopback(u.Hostname())
}

// isThisMachine returns false if it cannot tell.
func isThisMachine(ctx context.Context, host string) bool {
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(ips, net.IP.IsLoopback) || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && slices.ContainsFunc(ips, network.IP.Equal)
	})
}
