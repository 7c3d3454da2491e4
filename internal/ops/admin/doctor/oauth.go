package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/common/security/sasl"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// readOAuth ignores a refusal, because the broker's settings are then refused too, which is reported.
func (r *reader) readOAuth(ctx context.Context) (err error) {
	r.OAuth, err = admin.ReadOAuthStatuses(ctx, r.Client, r.Living())
	return err
}

// listKeyless returns the brokers that cannot verify tokens, and the cause at one of them.
func (c *Cluster) listKeyless() (brokers []int32, cause string) {
	for _, b := range c.Brokers {
		for _, l := range c.OAuth[b.ID].Listeners {
			if l.MissingKeys != "" {
				brokers = append(brokers, b.ID)
				cause = escape.Text(fmt.Sprintf("listener %s of broker %d: %s", l.Name, b.ID, l.MissingKeys))
				break
			}
		}
	}
	return brokers, cause
}

func missingOAuthKeys(c *Cluster) []Finding {
	brokers, cause := c.listKeyless()
	if len(brokers) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Broken, Title: cli.Count(len(brokers), "broker") + " cannot verify OAuth tokens",
		Why: fmt.Sprintf("brokers %v lack the identity provider's keys, so clients with a token cannot use them; %s",
			brokers, cause),
		Cures: []Cure{
			{What: "make the provider reachable, and restart no other broker until then; these retry by themselves"},
			{What: "or correct sasl.oauthbearer.jwks.endpoint.url or its truststore, and restart these brokers"},
			{What: "if such a broker leads partitions and weir safe-to-stop agrees, stop it, so that others do"},
		},
	}}
}

// riskToOAuthKeys stops a rolling restart that would leave one broker after another without keys.
func (c *Cluster) riskToOAuthKeys(id int32) (risks []string) {
	for _, own := range c.OAuth[id].Listeners {
		lacksKeys := func(l sasl.OAuthListener) bool { return l.Name == own.Name && l.MissingKeys != "" }
		for _, b := range c.Brokers {
			if own.MissingKeys == "" && slices.ContainsFunc(c.OAuth[b.ID].Listeners, lacksKeys) {
				const risk = "it has the OAuth keys of listener %s, which broker %d cannot load"
				risks = append(risks, fmt.Sprintf(risk, escape.Text(own.Name), b.ID))
			}
		}
	}
	return risks
}

func ignoredGroupACLs(c *Cluster) []Finding {
	var cluster sasl.OAuthStatus
	claims := map[string]string{} // by listener
	for _, b := range c.Brokers {
		status := c.OAuth[b.ID]
		if status.HasGroupACLs {
			cluster = status
		}
		for _, l := range status.Listeners {
			if l.GroupsClaim != "" && claims[l.Name] == "" {
				claims[l.Name] = l.GroupsClaim
			}
		}
	}
	if !cluster.HasGroupACLs {
		return nil
	}
	setClaim := Cure{What: "give all brokers the same " + config.KeyGroupsClaim + ", and restart them"}
	others := c.listOtherClaims(claims, cluster.HasGroupDeny)
	if len(claims) == 0 && len(others) == 0 {
		return []Finding{{
			Severity: Advice, Title: "ACLs for groups match nobody",
			Why:   "no broker takes groups from OAuth tokens",
			Cures: []Cure{setClaim, {What: "or delete the ACLs whose principal begins with Group:"}},
		}}
	}
	var out []Finding
	if nodes := cluster.WithoutGroups; len(nodes) > 0 {
		out = append(out, Finding{
			Severity: Risk, Title: cli.Count(len(nodes), "node") + " cannot enforce ACLs for groups",
			Why: fmt.Sprintf("Apache Kafka runs on nodes %v. Such a broker ignores a group's ALLOW "+
				"and DENY, and such a controller refuses the changes that only a group is allowed", nodes),
			Cures: []Cure{{What: "upgrade these nodes, or unregister those that are gone"}},
		})
	}
	if len(others) > 0 {
		out = append(out, Finding{
			Severity: Risk, Title: "ACLs for groups do not apply on every listener",
			Why: some(others), Cures: []Cure{setClaim},
		})
	}
	return out
}

// listOtherClaims describes the listeners at which a token has other groups. A listener that takes none on any broker
// may be meant that way, but it evades a DENY.
func (c *Cluster) listOtherClaims(claims map[string]string, hasDeny bool) (out []string) {
	for _, b := range c.Brokers {
		for _, l := range c.OAuth[b.ID].Listeners {
			where := fmt.Sprintf("listener %s of broker %d", escape.Text(l.Name), b.ID)
			switch usual := claims[l.Name]; {
			case l.GroupsClaim == "" && (hasDeny || usual != ""):
				out = append(out, where+" takes no groups from tokens")
			case l.GroupsClaim != usual:
				out = append(out, fmt.Sprintf("%s reads the claim %q instead of %q", where, l.GroupsClaim, usual))
			}
		}
	}
	return out
}

// checkGroupsClaims names the claims in which no token had a group. It only advises, because no member of a group may
// have logged in yet.
func checkGroupsClaims(c *Cluster) (out []Finding) {
	hadGroups := map[string]bool{} // by claim
	for _, status := range c.OAuth {
		for _, l := range status.Listeners {
			if status.HasGroupACLs && l.GroupsClaim != "" && l.SawToken {
				hadGroups[l.GroupsClaim] = hadGroups[l.GroupsClaim] || l.SawGroups
			}
		}
	}
	for _, claim := range slices.Sorted(maps.Keys(hadGroups)) {
		if hadGroups[claim] {
			continue
		}
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("no OAuth token has had groups in the claim %q", claim),
			Why: "no group's ALLOW has applied to a client, and every group's DENY stops a token without the claim",
			Cures: []Cure{
				{What: "if the claim has another name, correct " + config.KeyGroupsClaim + ", and restart the brokers"},
				{What: "or make the identity provider add the groups to its access tokens"},
			},
		})
	}
	return out
}
