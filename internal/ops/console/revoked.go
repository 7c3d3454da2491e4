package console

import (
	"context"
	"errors"
	"net/http"

	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/web"
)

// issuer lets an identity ask the provider of single sign-on.
type issuer struct{ grant *sso.Grant }

func (i issuer) Check(ctx context.Context) error {
	_, err := i.grant.Token(ctx)
	return asRevocation(err)
}

func (i issuer) Confirm(ctx context.Context) error { return asRevocation(i.grant.Confirm(ctx)) }

func asRevocation(err error) error {
	if errors.Is(err, sso.ErrEnded) {
		return web.ErrRevoked
	}
	return err
}

// watchLogin ends the identity's session when its login is revoked. The grant may be nil.
func (s *Server) watchLogin(id *web.Identity, grant *sso.Grant) {
	var provider web.Issuer
	if grant != nil {
		provider = issuer{grant}
	}
	id.WatchLogin(provider, func() {
		s.options.Logger.Info("console session revoked", "principal", id.Principal())
		s.sessions.endIdentity(id)
	})
}

// revocableWriter sends the sign-in form in place of a page during which the login was revoked.
type revocableWriter struct {
	http.ResponseWriter
	server   *Server
	request  *http.Request
	identity *web.Identity
	replaced bool
}

func (w *revocableWriter) WriteHeader(status int) {
	// A redirect follows a change that has run, of which the form would say that it has not.
	w.replaced = status != http.StatusSeeOther && w.identity.IsRevoked(w.request.Context())
	if !w.replaced {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.Header().Del("Content-Disposition")
	w.server.askToSignIn(w.ResponseWriter, w.request, "")
}

func (w *revocableWriter) Write(data []byte) (int, error) {
	if w.replaced {
		return len(data), nil
	}
	return w.ResponseWriter.Write(data)
}

// Unwrap lets streams set deadlines and flush.
func (w *revocableWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
