package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/common/config/inforce"
)

// differingListeners compares the brokers' registrations. A renamed listener shows as two differences, so all make one finding.
func differingListeners(c *Cluster) []Finding {
	all := map[string]string{}
	for _, listeners := range c.Listeners {
		maps.Copy(all, listeners)
	}
	var names, why []string
	affected := slices.Clone(c.Unlisted)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		byProtocol := map[string][]int32{}
		for _, id := range slices.Sorted(maps.Keys(c.Listeners)) {
			protocol := cmp.Or(c.Listeners[id][name], "missing")
			byProtocol[protocol] = append(byProtocol[protocol], id)
		}
		if len(byProtocol) == 1 {
			continue
		}
		var states []string
		for _, protocol := range slices.Sorted(maps.Keys(byProtocol)) {
			states = append(states, protocol+" on "+nameNodes(inforce.Broker, byProtocol[protocol]))
		}
		effect := "so its clients cannot reach every leader"
		if ids := c.replicatingThrough(name); ids != nil {
			effect = fmt.Sprintf("and is the inter-broker listener of %s, which cannot replicate from every leader", nameNodes(inforce.Broker, ids))
			affected = append(affected, ids...)
		}
		names, why = append(names, name), append(why, fmt.Sprintf("%s is %s, %s", name, strings.Join(states, " but "), effect))
	}
	if names == nil {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: "the brokers' listeners differ: " + escape.Text(some(names)), Why: escape.Text(strings.Join(why, "; ")), Nodes: affected,
		Cures: []Cure{{What: "give all brokers the same names in listeners, advertised.listeners and inter.broker.listener.name, " +
			"and the same listener.security.protocol.map; restart those that change"}},
	}}
}

func (c *Cluster) replicatingThrough(listener string) (ids []int32) {
	for _, n := range c.NodeSettings {
		name, _ := n.Effective("inter.broker.listener.name")
		protocol, _ := n.Effective("security.inter.broker.protocol")
		if n.Broker && strings.EqualFold(cmp.Or(name.Value, protocol.Value), listener) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
