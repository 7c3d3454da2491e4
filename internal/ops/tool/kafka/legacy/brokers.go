package legacy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// findBrokers returns the addresses of the live brokers, for the security protocol in the tool's settings.
// modern is the command to suggest when that fails.
func findBrokers(ctx context.Context, address string, l line, modern string) (string, error) {
	connect, err := discover.Parse(address)
	if err != nil {
		return "", cli.Failf("ZooKeeper address %q: %v", address, err)
	}
	cluster, err := discover.Read(ctx, connect)
	var chroot *discover.ChrootError
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case errors.As(err, &chroot):
		return "", &cli.Failure{Text: err.Error(), Hint: "use " + strings.Join(connect.Servers, ",") + chroot.Served, Code: 1}
	case err != nil:
		text := "Cannot find the brokers at " + address + ": " + err.Error()
		hint := "start the cluster as in docs/operate/zookeeper.md, or ask the brokers directly: " + modern
		return "", &cli.Failure{Text: text, Hint: hint, Code: 1}
	case len(cluster.Brokers) == 0:
		return "", &cli.Failure{Text: "No broker is running in the cluster at " + address, Hint: "kafka-server-start.sh starts one", Code: 1}
	}
	protocol, err := securityProtocol(l)
	if err != nil {
		return "", err
	}
	var servers []string
	for _, b := range cluster.Brokers {
		if i := slices.IndexFunc(b.Listeners, func(l config.Listener) bool { return l.Protocol == protocol }); i >= 0 {
			servers = append(servers, config.HostPort{Host: b.Listeners[i].Host, Port: b.Listeners[i].Port}.String())
		}
	}
	if servers == nil {
		first := cluster.Brokers[0].Listeners[0]
		return "", &cli.Failure{
			Text: fmt.Sprintf("The brokers at %s have no %s listener", address, protocol), Code: 1,
			Hint: fmt.Sprintf("for %s, pass --command-config FILE with security.protocol=%s and credentials", first, first.Protocol),
		}
	}
	return strings.Join(servers, ","), nil
}

func securityProtocol(l line) (string, error) {
	file := cmp.Or(l.values("command-config", "consumer.config", "admin.config")...)
	overrides := slices.DeleteFunc(l.values("command-property", "consumer-property"), func(p string) bool { return !strings.Contains(p, "=") })
	props, err := client.Load(file, overrides)
	if err != nil {
		return "", err
	}
	return props.Protocol(), nil
}
