package haproxy

import (
	"fmt"
	"slices"
	"strings"
)

const preamble = `# Printed by "weir cluster haproxy". Print it again when a broker is added or an address changes.
# It works alone, or after a file that has your global section.

defaults
  mode tcp
  log global
  # Not /readyz: a broker that is stopping or has a bad disk may still lead partitions, and redirects its clients itself.
  option httpchk GET /livez
  timeout check 1s
  # downinter is short, because a restarted broker leads partitions again within 0.1 s.
  default-server inter 300ms fastinter 100ms downinter 20ms fall 3 rise 1 on-marked-down shutdown-sessions
  # A new connection waits until the checks have chosen a survivor.
  timeout connect 300ms
  retries 10
  option redispatch 1
  # Brokers close idle connections, and joining a group can take hours.
  timeout client 24d
  timeout server 24d
  timeout client-fin 30s
  option tcpka

# Each address leads to its broker, or else to a survivor. If all checks fail, it leads to its broker again.
`

// Render returns HAProxy's configuration. The only text that it takes from the cluster is hosts, which parseAddress has checked.
func Render(routes []Route) string {
	var b strings.Builder
	b.WriteString(preamble)
	for i, r := range routes {
		healthHost := r.Health.Host
		if strings.Contains(healthHost, ":") {
			healthHost = "[" + healthHost + "]"
		}
		fmt.Fprintf(&b, "\nlisten %s\n  bind %s\n", r.section(), r.Bind)
		fmt.Fprintf(&b, "  server broker%d %s check addr %s port %d on-marked-up shutdown-backup-sessions\n",
			r.Broker, r.Target, healthHost, r.Health.Port)
		for _, o := range slices.Concat(routes[i+1:], routes[:i]) {
			fmt.Fprintf(&b, "  server broker%d %s backup track %s/broker%[1]d\n", o.Broker, o.Target, o.section())
		}
		fmt.Fprintf(&b, "  server unchecked %s backup\n", r.Target)
	}
	return b.String()
}

// section is named after the address, so that one HAProxy can serve several listeners and clusters.
func (r Route) section() string { return fmt.Sprintf("weir-%s-%d", r.Bind.Host, r.Bind.Port) }
