package broker

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/security/principal"
	"weir/internal/node/broker/authorizer"
	"weir/internal/node/broker/secure"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/network/peer"
)

// Nodes that each start may still refuse each other, sometimes only after a restart has closed their connections. So a check lets
// the node connect to itself, in place of the others, which normally have the same security settings.

// rehearsal is one such trial.
type rehearsal struct {
	*Broker
	verdict *Verdict
	// metadata returns nil if the users and ACLs are unknown. It reads the log only if a secured node needs it.
	metadata func() *image.Image
	// founding is set by metadata if this controller has only bootstrap records.
	founding bool
}

func (b *Broker) rehearse(scope Scope, v *Verdict) {
	r, n := &rehearsal{Broker: b, verdict: v}, b.o.Node
	r.metadata = sync.OnceValue(func() *image.Image {
		img, err := r.loadMetadata(scope)
		if err != nil {
			v.Unchecked = append(v.Unchecked, fmt.Sprintf("the stored users and ACLs: %v", err))
		}
		return img
	})
	severalVoters := max(len(n.QuorumVoters), len(n.QuorumBootstrap)) > 1
	// A broker lacks the controllers' side of the login, and a single controller may lack the other side.
	oneSided := n.ControllerProtocol != "PLAINTEXT" && (!n.Controller || !severalVoters)
	if oneSided {
		v.Unchecked = append(v.Unchecked, "the nodes' access to listener "+n.ControllerListeners[0]+", because it needs another server")
	}
	for _, l := range n.ControllerAddresses {
		if l.Name != n.ControllerListeners[0] || oneSided {
			continue
		}
		if i := slices.IndexFunc(n.QuorumVoters, func(v config.Voter) bool { return v.ID == n.NodeID }); i >= 0 {
			l.Host = n.QuorumVoters[i].Host
		}
		r.connect(l, b.peers.Controllers().Security, severalVoters)
	}
	for _, l := range n.Advertised {
		if l.Name == n.InterBroker {
			r.connect(l, b.peers.Brokers().Security, severalVoters)
		}
		l.Host = cmp.Or(strings.Trim(l.Host, "[]"), hostName())
		if err := b.security.CheckAdvertisedHost(l); err != nil {
			v.WrongHosts = append(v.WrongHosts, fmt.Errorf("listener %s advertises %s: %w", l.Name, l.Host, err))
		}
	}
}

func (r *rehearsal) loadMetadata(scope Scope) (img *image.Image, err error) {
	if scope.Metadata != nil || scope.Depth < CheckUnformatted {
		return scope.Metadata, nil
	}
	if img, err = r.data().ReadImage(); img != nil || err != nil || !r.o.Node.Controller {
		return img, err
	}
	bootstrap, err := metalog.ReadBootstrap(r.o.FS, r.o.Node.MetadataDir)
	if err != nil {
		return nil, err
	}
	if len(bootstrap) == 0 {
		for i := range scope.Scram {
			bootstrap = append(bootstrap, records.Versioned{Record: &scope.Scram[i]})
		}
	}
	d := image.NewDelta(image.New())
	for _, record := range bootstrap {
		if err := d.Replay(record); err != nil {
			return nil, err
		}
	}
	r.founding = true
	return d.Image(), nil
}

// connect tries the handshake, the login and the authorization at one listener.
func (r *rehearsal) connect(l config.Listener, as peer.Security, severalVoters bool) {
	l.Host = cmp.Or(strings.Trim(l.Host, "[]"), hostName())
	who, err := r.security.Rehearse(l, as, r.metadata)
	if err == nil && r.o.Static.Authorizer() {
		err = r.authorize(l, who)
	}
	switch v := r.verdict; {
	case err == nil, !severalVoters && r.isAlone():
	case errors.Is(err, secure.ErrNeedsServer):
		v.Unchecked = append(v.Unchecked, fmt.Sprintf("the nodes' access to listener %s, because %v", l.Name, err))
	default:
		v.Risks = append(v.Risks, fmt.Errorf("nodes with these settings cannot use listener %s: %w", l.Name, err))
	}
}

// isAlone reports whether the only controller is also the only known broker. Such a node needs no connection.
func (r *rehearsal) isAlone() bool {
	n := r.o.Node
	if img := r.metadata(); img != nil {
		for other := range img.Brokers() {
			if other.ID != n.NodeID {
				return false
			}
		}
	}
	return n.Broker && n.Controller
}

func (r *rehearsal) authorize(l config.Listener, who principal.Principal) error {
	policy, err := authorizer.ReadPolicy(r.o.Static)
	if err != nil || policy.IsSuperUser(who) {
		return err
	}
	fix := "add it to super.users on every node"
	if who == principal.Anonymous() {
		fix = "give the nodes a login there, and add its principal to super.users"
	}
	switch img := r.metadata(); {
	case img == nil:
		return secure.ErrNeedsServer
	case !authorizer.AdmitsNode(policy, img.ACLs(), who):
		return fmt.Errorf("%s lacks CLUSTER_ACTION by the ACLs that this node has; %s", who, fix)
	case r.founding && l.Name == r.o.Node.ControllerListeners[0] && (l.TLS() || l.SASL()): // see Authorizer.UseStored
		return fmt.Errorf("a new quorum admits only super users, and %s is none; %s", who, fix)
	}
	return nil
}
