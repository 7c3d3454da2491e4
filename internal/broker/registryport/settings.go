package registryport

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/config"
	"weir/internal/network"
	"weir/internal/security/sasl"
)

const keyListenerName = "weir.registry.security.listener.name"

// Choice decides which listener's TLS settings and logins apply.
type Choice struct {
	Name        string // empty for the best secured one
	InterBroker string
	Authorizer  bool
}

// ReadChoice returns the Choice of a node's settings.
func ReadChoice(s *config.Static, n *config.Node) Choice {
	return Choice{Name: strings.TrimSpace(s.String(keyListenerName)), InterBroker: n.InterBroker, Authorizer: s.Authorizer()}
}

// admitsAnonymous is false by default with an authorizer: User:ANONYMOUS is often a super user, for the sake of a private
// listener between the nodes.
func (c Choice) admitsAnonymous() bool { return c.Name != "" || !c.Authorizer }

// Choose returns the named listener, or else the first of the best secured ones.
func (c Choice) Choose(all []network.Listener) (network.Listener, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(l network.Listener) bool { return c.Name != "" && !strings.EqualFold(l.Name, c.Name) })
	if len(all) == 0 {
		return network.Listener{}, fmt.Errorf("%s: %q is not one of this broker's listeners for clients", keyListenerName, c.Name)
	}
	best := slices.MaxFunc(all, func(a, b network.Listener) int { return c.rank(a) - c.rank(b) })
	switch {
	case !worksOverHTTP(best.Security):
		return best, fmt.Errorf("%s: the schema registry cannot use the logins of listener %s; enable PLAIN, SCRAM or OAUTHBEARER there, "+
			"or name another listener in %s", config.KeyRegistryListener, best.Name, keyListenerName)
	case !best.Security.RequiresLogin() && !c.admitsAnonymous():
		return best, fmt.Errorf("%s: the cluster has an authorizer, but no listener requires a login; add one, or set %s=%s "+
			"to give the registry's clients the rights of User:ANONYMOUS", config.KeyRegistryListener, keyListenerName, best.Name)
	}
	return best, nil
}

func (c Choice) rank(l network.Listener) (rank int) {
	byImportance := []bool{l.Security.RequiresLogin(), worksOverHTTP(l.Security), l.Security.TLS != nil, l.Name != c.InterBroker}
	for _, good := range byImportance {
		if rank *= 2; good {
			rank++
		}
	}
	return rank
}

func worksOverHTTP(s network.Security) bool {
	return len(s.Mechanisms) == 0 || slices.ContainsFunc(s.Mechanisms, func(m sasl.Mechanism) bool { return schemeOf(m) != "" })
}
