package setting

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const surveyTimeout = 3 * time.Second

// judgeBrokers judges each edit against the values in force, which other keys and each broker's file may decide.
func (plan *Change) judgeBrokers(ctx context.Context, c *client.Client, edits []Edit) {
	judge := admin.NewJudge(ctx, c, "")
	for _, edit := range edits {
		olds := []string{findInForce(plan.current, edit.Key)}
		plan.Risks = append(plan.Risks, judge.JudgeFormer(plan.Of, edit.Key, olds[0], edit.Value)...)
		isShared := find(plan.current, edit.Key).Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
		if plan.Of.Name == "" && !isShared && canDelete(edit.Key) {
			olds = surveyInForce(ctx, c, edit.Key)
		}
		var risks []admin.Risk
		var isKnown bool
		for _, old := range olds {
			if found := admin.JudgeSetting(edit.Key, old, edit.Value); len(found) > 0 && !isKnown {
				risks, isKnown = found, old != ""
			}
		}
		for _, risk := range risks {
			topicKey, hasTopicKey := config.Lookup(config.ScopeTopic, admin.TopicKey(edit.Key))
			if risk.Kind == admin.RiskDeletesRecords && hasTopicKey {
				risk.Text += " This applies to every topic that does not set " + topicKey.Name + " itself."
			}
			if risk.Kind == admin.RiskDeletesRecords && !isKnown {
				risk.Text = "A broker's old value is unknown, so this may apply: " + risk.Text
			}
			plan.Risks = append(plan.Risks, risk)
		}
	}
}

// canDelete reports whether any change of a topic's or a broker's key can delete records.
func canDelete(key string) bool { return admin.DataLossRisk(admin.TopicKey(key), "", nil) != "" }

// findInForce returns a broker's value for a key and its synonyms, in the unit of the first, or "" for none.
func findInForce(entries []Entry, key string) string {
	k, known := config.Lookup(config.ScopeBroker, key)
	if !known {
		return Value(find(entries, key))
	}
	for _, name := range k.Synonyms {
		if e := find(entries, name); e.Value != nil {
			synonym, _ := config.Lookup(config.ScopeBroker, name)
			return synonym.Normalize(*e.Value)
		}
	}
	if strings.HasPrefix(key, "weir.") && k.Default != nil {
		return *k.Default // brokers list our own keys only where they are set
	}
	return ""
}

// surveyInForce is findInForce for each broker.
func surveyInForce(ctx context.Context, c *client.Client, key string) []string {
	return survey(ctx, c, func(entries []Entry) string { return findInForce(entries, key) })
}

// survey reads a value from each broker's settings. It has "" for a broker that cannot be read, as one that is down.
func survey(ctx context.Context, c *client.Client, read func([]Entry) string) []string {
	const firstVersionWithFenced = 2
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	if !c.HasClusterRight(ctx, kmsg.ACLOperationDescribeConfigs) { // asking would be logged as a denial
		return []string{""}
	}
	cluster, err := c.Cluster(ctx, "describeCluster", true)
	if err != nil || cluster.Version < firstVersionWithFenced || len(cluster.Brokers) == 0 {
		return []string{""}
	}
	values := make([]string, len(cluster.Brokers))
	var wg sync.WaitGroup
	for i, b := range cluster.Brokers {
		if b.IsFenced {
			continue
		}
		wg.Go(func() {
			if entries, err := Read(ctx, c, client.BrokerResource(b.NodeID)); err == nil {
				values[i] = read(entries)
			}
		})
	}
	wg.Wait()
	return values
}
