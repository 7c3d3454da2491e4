package secure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/config"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// ErrNeedsServer means that a login cannot be tried in memory.
var ErrNeedsServer = errors.New("it needs another server")

// fixedImage is the metadata of a node that does not run.
type fixedImage struct{ img *image.Image }

func (f fixedImage) Image() *image.Image     { return f.img }
func (fixedImage) Current(*image.Image) bool { return true }

// Rehearse logs in at one of this node's own listeners, in memory, and returns the principal. l has the host that other nodes dial.
// users returns the metadata with the SCRAM users, or nil. It follows CheckListeners, and is not for a running node.
func (sec *Security) Rehearse(l config.Listener, as peer.Security, users func() *image.Image) (principal.Principal, error) {
	who := principal.Anonymous()
	server, served := sec.checked[l.Name]
	if !served { // a controller may advertise a proxy's listener
		return who, ErrNeedsServer
	}
	if l.TLS() {
		chain, err := tlsconfig.Rehearse(as.TLS(l.Host), server.TLS())
		if err != nil {
			return who, err
		}
		if len(chain) > 0 && !l.SASL() {
			return server.CertificatePrincipal(chain[0])
		}
	}
	if !l.SASL() {
		return who, nil
	}
	name := as.SASL.Name()
	i := slices.IndexFunc(server.Mechanisms, func(m sasl.Mechanism) bool { return m.Name() == name })
	switch {
	case i < 0:
		return who, fmt.Errorf("sasl.enabled.mechanisms lacks %s", name)
	case name == "PLAIN":
		return logIn(as.SASL, server.Mechanisms[i].Begin(), l.Host)
	case !strings.HasPrefix(name, "SCRAM-") || users() == nil:
		return who, ErrNeedsServer
	}
	sec.logins.credentials.images = fixedImage{users()}
	sec.logins.credentials.setLocal(nil)
	who, err := logIn(as.SASL, server.Mechanisms[i].Begin(), l.Host)
	if err != nil {
		err = fmt.Errorf("%w; a new cluster gets its %s users from weir storage format --add-scram", err, name)
	}
	return who, err
}

// CheckAdvertisedHost returns an error if a listener's certificate does not cover its host. It follows CheckListeners.
func (sec *Security) CheckAdvertisedHost(l config.Listener) error {
	server, served := sec.checked[l.Name]
	if !served || !l.TLS() {
		return nil
	}
	return tlsconfig.CheckHost(server.TLS(), l.Host)
}

func logIn(client kgosasl.Mechanism, server sasl.Exchange, host string) (principal.Principal, error) {
	ctx := context.Background()
	session, message, err := client.Authenticate(ctx, host)
	for err == nil {
		var step sasl.Result
		if step, err = server.Step(ctx, message); err != nil || step.Done {
			return step.Principal, err
		}
		_, message, err = session.Challenge(step.Reply)
	}
	return principal.Principal{}, err
}
