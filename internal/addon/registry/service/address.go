package service

import (
	"fmt"
	"net"
	"net/url"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// AdvertisedURL returns the URL of this broker's registry for the clients of one of its listeners.
func (s *Service) AdvertisedURL(bound, listener string) (string, error) {
	return replaceWildcard(bound, advertisedHost(s.o.Images.Image(), s.o.NodeID, listener))
}

func replaceWildcard(bound, advertised string) (string, error) {
	u, err := url.Parse(bound)
	if err != nil {
		return "", err
	}
	if host := u.Hostname(); host == "" || net.ParseIP(host).IsUnspecified() {
		u.Host = net.JoinHostPort(advertised, u.Port())
	}
	return u.String(), nil
}

func advertisedHost(img *image.Image, node int32, listener string) string {
	if b, ok := img.Broker(node); ok {
		if e, ok := b.Endpoint(listener); ok {
			return e.Host
		}
	}
	return ""
}

// checkReachable refuses another machine's loopback address, where a local program would get the caller's credentials.
func checkReachable(address, leaderHost, ownHost string) error {
	u, err := url.Parse(address)
	if err == nil && config.IsLoopback(u.Hostname()) && !config.IsLoopback(leaderHost) && leaderHost != ownHost {
		return fmt.Errorf("its leader on %s listens only on %s; set %s to an address that other brokers can reach", leaderHost, u.Host, config.KeyRegistryListener)
	}
	return err
}
