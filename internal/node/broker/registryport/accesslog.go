package registryport

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"

	"weir/internal/common/security/principal"
	"weir/internal/node/network/accesslog"
	"weir/internal/node/network/gate"
)

// lastLoginKey finds the principal of a connection's last recorded login.
type lastLoginKey struct{}

func newConnContext(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(gate.ConnContext(ctx, nc), lastLoginKey{}, new(atomic.Value))
}

// recordLogin notes a login in the access log. Every request has credentials, so only a change of principal counts.
func (p *Port) recordLogin(r *http.Request, who principal.Principal, remote netip.AddrPort) {
	if !p.o.AccessLog.Enabled() {
		return
	}
	previous := r.Context().Value(lastLoginKey{}).(*atomic.Value).Swap(who.String())
	if previous == who.String() {
		return
	}
	from := accesslog.Client{Principal: who, ID: r.UserAgent(), Host: remote.Addr().Unmap(), Port: int(remote.Port())}
	p.o.AccessLog.RecordLogin(from, accesslog.Login{Listener: "schema-registry"})
}
