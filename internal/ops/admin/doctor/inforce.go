package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// readNodeSettings reads all settings of the brokers. One of them adds the dedicated controllers' and the registered listeners.
func (r *reader) readNodeSettings(ctx context.Context) error {
	var failed failures
	for _, id := range r.Living() {
		if err := r.readBrokerSettings(ctx, id); err != nil {
			failed.add(fmt.Sprintf("broker %d", id), err)
		}
	}
	slices.SortFunc(r.NodeSettings, func(a, b inforce.Node) int { return cmp.Compare(a.ID, b.ID) })
	topics := inforce.ReadTopics(r.describeTopic)
	for _, n := range r.NodeSettings {
		if n.Values != nil {
			n.Values[inforce.Topic] = topics
		}
	}
	return failed.err()
}

func (c *Cluster) describeTopic(name string) (partitions int, configs map[string]string) {
	if t := c.Topic(name); t != nil {
		partitions = len(t.Partitions)
	}
	configs = map[string]string{}
	for key, s := range c.TopicSettings[name] {
		if s.OfTopic {
			configs[key] = s.Value
		}
	}
	return partitions, configs
}

func (r *reader) readBrokerSettings(ctx context.Context, id int32) error {
	if r.Settings[id] == nil { // that failure is reported already
		return nil
	}
	req := client.ConfigsRequest(nil, client.BrokerResource(id))
	req.IncludeSynonyms = true
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", id, req)
	if err != nil {
		return err
	}
	n, err := inforce.Read(id, resp)
	if err != nil {
		return err
	}
	n.Weir = r.Settings[id].isWeir()
	if r.NodeSettings = append(r.NodeSettings, n); !n.Weir || r.Listeners != nil {
		return nil
	}
	keys := []string{inforce.ControllersKey.Name(), inforce.ListenersKey.Name()}
	values, err := r.Client.ReadKeys(ctx, client.BrokerResource(id), keys...)
	var controllers []inforce.Node
	err = cmp.Or(err,
		inforce.ControllersKey.Read(values, &controllers), inforce.ListenersKey.Read(values, &r.Listeners))
	if err != nil {
		return err
	}
	r.NodeSettings = append(r.NodeSettings, controllers...)
	for _, controller := range controllers {
		r.mergeNotices(controller.ID, true, controller.Notices)
	}
	return nil
}

func ignoredLines(c *Cluster) (out []Finding) {
	for _, x := range inforce.FindIgnored(c.NodeSettings) {
		loss := c.explainLoss(x.Key, x.Winner.Value, x.Line.Value)
		apply := Cure{What: "apply the file's value", Cost: asClause(loss), LosesData: loss != "", Command: c.connectAll(x.Commands(), x.Key, loss)}
		if apply.Command == "" {
			apply.What += ": " + escape.Text(x.Edit())
		}
		remove := Cure{What: "if the value in force is right, remove the line before the next restart"}
		f := Finding{
			Severity: Advice, Title: escape.Text(fmt.Sprintf("%s in the file of %s is not in force", x.Line, nameNodes("node", x.Nodes))),
			Why: escape.Text(x.Reason()), Cures: []Cure{remove, apply},
		}
		if x.Unprotected() {
			f.Severity, f.Cures = Risk, []Cure{apply, remove}
		}
		out = append(out, f)
	}
	return out
}

func differingSettings(c *Cluster) (out []Finding) {
	for _, d := range inforce.FindDifferences(c.NodeSettings) {
		if d.Key.Name == "authorizer.class.name" && len(unequalAccess(c)) > 0 {
			continue
		}
		var odd []int32
		var values []string
		best, topicKey := d.Best(), admin.TopicKey(d.Key.Name)
		var loss, danger string // of the best value, and of the others
		for i, g := range d.Groups {
			if i > 0 {
				odd = append(odd, g.Nodes...)
			}
			values = append(values, fmt.Sprintf("%s %s %s", nameNodes(d.Role, g.Nodes), verbFor(len(g.Nodes), "has", "have"), g.Setting))
			loss = cmp.Or(loss, c.explainLoss(d.Key, g.Value, best.Value))
			danger = cmp.Or(danger, admin.DataLossRisk(topicKey, best.Value, &g.Value))
		}
		f := Finding{
			Severity: Advice, Title: fmt.Sprintf("%s differs on %s", d.Key.Name, nameNodes(d.Role, odd)),
			Why:   escape.Text(strings.Join(values, "; ")) + "; " + c.explainDifference(d.Key, danger),
			Cures: []Cure{{What: fmt.Sprintf("give all %ss the same value in their files, and restart those that change", d.Role)}},
		}
		if d.Key.Agreement.Protects() {
			f.Severity = Risk
		}
		// A restart moves leaderships, and so could apply the harmful value.
		if command := c.connectAll(d.Commands(), d.Key, loss); command != "" {
			f.Cures = []Cure{{What: "store one value for the whole cluster", Cost: asClause(loss), LosesData: loss != "", Command: command}}
		}
		out = append(out, f)
	}
	return out
}

// explainDifference says what follows when nodes differ in a key. danger is what the worse values would delete.
func (c *Cluster) explainDifference(k *config.Key, danger string) string {
	const changes = "which value applies changes with the node that leads or is asked"
	isOfKafka := func(n inforce.Node) bool { return n.Broker && !n.Weir }
	switch {
	case policy.IsCleanupKey(k.Name) && !slices.ContainsFunc(c.NodeSettings, isOfKafka):
		return "all brokers keep every record that one of these values keeps, so their disks may fill"
	case danger != "":
		return changes + "; after such a change, " + asClause(danger)
	}
	return changes
}

// unsafeDefaults reports defaults that suit only a trial on one machine. Writing the default into the files accepts it.
func unsafeDefaults(c *Cluster) (out []Finding) {
	const factorKey = "default.replication.factor"
	isDefault := func(n inforce.Node, key string) bool {
		s, known := n.Effective(key)
		return known && s.Source == inforce.Default
	}
	var temporary []int32
	var seesKafkaController, factorSet bool
	for _, n := range c.NodeSettings {
		seesKafkaController = seesKafkaController || n.Controller && !n.Weir
		factorSet = factorSet || !isDefault(n, factorKey)
		if n.Broker && isDefault(n, "log.dirs") && isDefault(n, "log.dir") {
			temporary = append(temporary, n.ID)
		}
	}
	if seesKafkaController && !factorSet && len(c.Living()) >= config.DefaultReplicas {
		out = append(out, Finding{
			Severity: Advice, Title: "new topics get one replica by default",
			Why: "no node sets " + factorKey + ", so a topic that Apache Kafka's controller creates without a factor " +
				"is lost with one disk",
			Cures: []Cure{{What: fmt.Sprintf(
				"put %s=%d in the files of all controllers, and restart them one at a time",
				factorKey, config.DefaultReplicas)}},
		})
	}
	if temporary != nil && len(c.Brokers) > 1 {
		out = append(out, Finding{
			Severity: Advice, Title: "the data of " + nameNodes(inforce.Broker, temporary) + " is in /tmp by default",
			Why:   "log.dirs is not set, and many systems clean /tmp at a reboot or by age",
			Cures: []Cure{{What: "stop one broker at a time, move its directory, and name the new path in log.dirs"}},
		})
	}
	return out
}

// lacksWrittenProtection reports whether ignoredLines explains why a key has its weak default.
func (c *Cluster) lacksWrittenProtection(key string) bool {
	return slices.ContainsFunc(inforce.FindIgnored(c.NodeSettings), func(x inforce.Ignored) bool { return x.Key.Name == key && x.Unprotected() })
}

// connectAll chains commands with the flags for the connection. It returns none if they cannot be shown as they are.
func (c *Cluster) connectAll(commands []string, k *config.Key, loss string) string {
	flags := c.ConnectFlags
	if loss == "" && admin.DataLossRisk(admin.TopicKey(k.Name), "", nil) != "" {
		flags += " --yes" // the command would ask, because it does not know every broker's old value
	}
	for i, command := range commands {
		if escape.Text(command) != command {
			return ""
		}
		commands[i] += " " + flags
	}
	return chain(commands)
}

func nameNodes(role inforce.Role, ids []int32) string {
	return nameIDs(string(role), ids)
}

func asClause(sentences string) string {
	return strings.ReplaceAll(strings.ToLower(strings.TrimSuffix(sentences, ".")), ". ", "; ")
}
