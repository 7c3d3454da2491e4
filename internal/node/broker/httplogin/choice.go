package httplogin

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/config"
	"weir/internal/common/security/sasl"
	"weir/internal/node/network"
)

// Choice decides which listener's TLS settings and logins apply.
type Choice struct {
	Key         string // the setting that holds Name
	Name        string // empty for the best secured one
	InterBroker string
	Authorizer  bool
}

// ReadChoice returns the Choice of a node's settings, in which key may name a listener.
func ReadChoice(s *config.Static, n *config.Node, key string) Choice {
	name := strings.TrimSpace(s.String(key))
	return Choice{Key: key, Name: name, InterBroker: n.InterBroker, Authorizer: s.Authorizer()}
}

// admitsAnonymous is false by default with an authorizer: User:ANONYMOUS is often a super user, for the sake of a
// private listener between the nodes.
func (c Choice) admitsAnonymous() bool { return c.Name != "" || !c.Authorizer }

// Choose returns the named listener, or else the first of the best secured ones.
func (c Choice) Choose(all []network.Listener) (network.Listener, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(l network.Listener) bool {
		return c.Name != "" && !strings.EqualFold(l.Name, c.Name)
	})
	if len(all) == 0 {
		return network.Listener{}, fmt.Errorf("%s: %q is not one of this broker's listeners for clients", c.Key, c.Name)
	}
	return slices.MaxFunc(all, func(a, b network.Listener) int { return c.rank(a) - c.rank(b) }), nil
}

// Check returns why no client could log in over HTTP with the settings of a chosen listener.
func (c Choice) Check(l network.Listener) error {
	switch {
	case !worksOverHTTP(l.Security):
		return fmt.Errorf("HTTP cannot use the logins of listener %s; enable PLAIN, SCRAM or OAUTHBEARER there, "+
			"or name another listener in %s", l.Name, c.Key)
	case !l.Security.RequiresLogin() && !c.admitsAnonymous():
		return fmt.Errorf("the cluster has an authorizer, but no listener requires a login; add one, or set %s=%s "+
			"to give this port's clients the rights of User:ANONYMOUS", c.Key, l.Name)
	}
	return nil
}

func (c Choice) rank(l network.Listener) (rank int) {
	byImportance := []bool{
		l.Security.RequiresLogin(), worksOverHTTP(l.Security), l.Security.TLS != nil, l.Name != c.InterBroker,
	}
	for _, good := range byImportance {
		rank *= 2
		if good {
			rank++
		}
	}
	return rank
}

func worksOverHTTP(s network.Security) bool {
	return len(s.Mechanisms) == 0 ||
		slices.ContainsFunc(s.Mechanisms, func(m sasl.Mechanism) bool { return schemeOf(m) != "" })
}
