package registryport

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"runtime/debug"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/rest"
	"weir/internal/common/base/limit"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/api/adminlog"
	"weir/internal/node/broker/httplogin"
	"weir/internal/node/network/gate"
)

const (
	bodyBudgetBytes = 16 << 20
	minBodyBytes    = 128 << 10 // what a smaller body counts as, since parsing it takes memory too
	queueTimeout    = 10 * time.Second
)

// response remembers the status.
type response struct {
	http.ResponseWriter
	status int
}

func (r *response) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (p *Port) handle(plain http.ResponseWriter, r *http.Request) {
	w := &response{ResponseWriter: plain}
	p.requests.Add(1)
	defer func() {
		if cause := recover(); cause != nil { // the server's own log is at debug level
			p.o.Logger.Error("a request to the schema registry panicked", "err", cause, "stack", string(debug.Stack()))
			rest.WriteError(w, registry.Errorf(http.StatusInternalServerError, "Internal error; the broker's log has the cause"))
		}
		if w.status >= http.StatusInternalServerError {
			p.failed.Add(1)
		} else if w.status >= http.StatusBadRequest {
			p.refused.Add(1)
		}
	}()
	if err := p.admit(w, r); err != nil {
		rest.WriteError(w, err)
	}
}

// admit passes a request to the handler, or returns why not. It reads no body.
func (p *Port) admit(w *response, r *http.Request) error {
	// Browsers send Origin with every other method. Even our own origin is refused: a page can point its host name at this port.
	if _, fromPage := r.Header["Origin"]; fromPage && r.Method != http.MethodGet && r.Method != http.MethodHead {
		return registry.Errorf(registry.Forbidden, "Web pages cannot write to the registry, and this request has an Origin header")
	}
	if r.Method == http.MethodOptions && r.URL.Path == "/" {
		w.Header().Set("Server", p.Server())
		return nil
	}
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return err
	}
	who := acl.Subject{Host: remote.Addr().Unmap().WithZone("")}
	if who.Principal, err = p.identify(w, r, who.Host); err != nil {
		return err
	}
	p.recordLogin(r, who.Principal, remote)
	defer gate.HoldRequest(r)()
	if size := r.ContentLength; size != 0 {
		if size > rest.MaxBodyBytes {
			return registry.Errorf(registry.RequestTooLarge, "The request has %d bytes, more than the limit of %d", size, rest.MaxBodyBytes)
		} else if size < 0 {
			size = rest.MaxBodyBytes
		}
		release, err := acquire(r.Context(), p.bodies, who.Host, max(size, minBodyBytes))
		if err != nil {
			return err
		}
		defer release()
	}
	if p.o.Authorizer == nil {
		p.execute(w, r, who, registry.AllowAll)
		return nil
	}
	c := &caller{authorizer: p.o.Authorizer, who: who}
	if p.execute(w, r, who, c.may); w.status == http.StatusForbidden {
		c.logDenial()
	}
	return nil
}

// execute runs the handler, and logs a change unless it was refused.
func (p *Port) execute(w *response, r *http.Request, who acl.Subject, access registry.Access) {
	isChange := p.o.Handler(w, r, access)
	if failed := w.status >= http.StatusInternalServerError; isChange && (failed || w.status < http.StatusBadRequest) {
		from := adminlog.Client{Principal: who.Principal, ID: r.UserAgent(), Host: who.Host}
		p.o.Changes.WriteSchemaChange(r.Context(), from, r.Method, r.URL.RequestURI(), failed)
	}
}

// identify returns the principal that the same credentials have at the listener.
func (p *Port) identify(w http.ResponseWriter, r *http.Request, host netip.Addr) (who principal.Principal, err error) {
	s, err := p.security()
	switch {
	case err != nil:
		return who, err
	case (s.TLS != nil) != (r.TLS != nil):
		w.Header().Set("Connection", "close")
		return who, registry.Errorf(http.StatusServiceUnavailable, "The registry's security protocol has changed")
	}
	who, err = p.logins.Identify(r, s, p.o.Choice, host)
	if refusal, ok := errors.AsType[*httplogin.Error](err); ok {
		w.Header()["Www-Authenticate"] = p.logins.Challenges(s)
		return who, registry.Errorf(registry.Code(refusal.Status), "%s", refusal.Message)
	}
	return who, err
}

func acquire(ctx context.Context, l *limit.Limit, host netip.Addr, n int64) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	client := host.String()
	if l.Acquire(ctx, client, n) != nil {
		return nil, registry.Errorf(http.StatusServiceUnavailable, "The limit %s is reached; retry later", l.Status().Name)
	}
	return func() { l.Release(client, n) }, nil
}
