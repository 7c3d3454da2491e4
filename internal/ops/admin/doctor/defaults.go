package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/ops/admin"
)

// explainLoss says which records are deleted when a value is stored for the cluster in place of the one that a node
// describes. The brokers may keep more than any of them describes.
func (c *Cluster) explainLoss(k *config.Key, described, value string) string {
	name := k.Synonyms[0]
	loss := admin.DataLossRisk(admin.TopicKey(name), described, &value)
	if held, isHeld := c.Policy.Held[name]; isHeld {
		return cmp.Or(loss, admin.DataLossRisk(admin.TopicKey(name), held, &value))
	}
	return loss
}

// heldDefaults reports the defaults that keep more than any broker describes. differingSettings covers those on which
// the brokers disagree.
func heldDefaults(c *Cluster) (out []Finding) {
	for _, name := range slices.Sorted(maps.Keys(c.Policy.Held)) {
		k, isKnown := config.Lookup(config.ScopeBroker, name)
		groups := inforce.GroupByValue(c.NodeSettings, inforce.Broker, name)
		if !isKnown || len(groups) != 1 {
			continue
		}
		held, described := c.Policy.Held[name], groups[0]
		loss := c.explainLoss(k, described.Value, described.Value)
		if loss == "" {
			continue
		}
		store := func(value, loss string) string {
			return c.connectAll([]string{"weir cluster set " + escape.ShellWord(name+"="+value)}, k, loss)
		}
		out = append(out, Finding{
			Severity: Advice,
			Title:    escape.Text(fmt.Sprintf("the brokers follow %s=%s, which none of them shows", name, held)),
			Why: escape.Text(described.Setting.String()) + " would delete records sooner. That takes a value for the " +
				"cluster. A line in the file of every broker does too, unless the longer value was once stored, or a " +
				"protected topic inherits it",
			Cures: []Cure{
				{What: "store the value that is in force", Command: store(held, "")},
				{
					What: "or store the shorter one", Command: store(described.Value, loss),
					Cost: asClause(loss), LosesData: true,
				},
			},
		})
	}
	return out
}
