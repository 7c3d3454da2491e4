package schemas

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
)

// ErrNotForLogins means that a user's password for the cluster must not be sent to the registry.
var ErrNotForLogins = errors.New("it is not the cluster's own, or would get the password with less protection")

// FindForLogin returns the URLs, without credentials, at which a user of c's listener logs in with a mechanism:
// schema.registry.url, or else those of the brokers. bootstrap are the host names by which c knows the cluster.
func FindForLogin(ctx context.Context, c *client.Client, bootstrap []string, mechanism string) ([]string, error) {
	own, _, err := findURLs(ctx, c)
	configured := strings.TrimSpace(c.Props["schema.registry.url"])
	if configured != "" && errors.Is(err, ErrNoRegistry) {
		return nil, ErrNotForLogins
	} else if err != nil {
		return nil, err
	}
	slices.Sort(own)
	if configured != "" {
		if own, err = selectOwn(strings.Split(configured, ","), own, bootstrap); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(own, func(u string) bool { return exposesLogin(u, c.Props.Protocol(), mechanism) }) {
		return nil, ErrNotForLogins
	}
	return own, nil
}

// selectOwn returns the configured URLs without credentials, if all of them are on the cluster's hosts.
func selectOwn(configured, own, hosts []string) (urls []string, err error) {
	for _, address := range own {
		u, err := url.Parse(address)
		if err != nil {
			return nil, err
		}
		hosts = append(slices.Clip(hosts), u.Hostname())
	}
	for _, address := range configured {
		u, err := url.Parse(strings.TrimSpace(address))
		if err != nil || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") { // the error would quote a password
			return nil, errors.New("schema.registry.url must look like https://host:8081")
		}
		if !slices.Contains(hosts, u.Hostname()) {
			return nil, ErrNotForLogins
		}
		u.User = nil
		urls = append(urls, u.String())
	}
	return urls, nil
}
