package doctor

import (
	"context"
	"strconv"

	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

func (r *reader) readPolicy(ctx context.Context) (err error) {
	r.Policy, err = admin.ReadPolicyFrom(ctx, r.Client, r.Living())
	if err != nil {
		return err
	}
	return r.readHolds(ctx)
}

func unenforcedPolicy(c *Cluster) (out []Finding) {
	p := c.Policy
	if p.Rules.Invalid != nil {
		out = append(out, Finding{
			Severity: Risk, Title: "a rule for topics is invalid, and is not enforced",
			Why:   escape.Text(p.Rules.Invalid.Error()),
			Cures: []Cure{{What: "correct the rule, or remove it"}},
		})
	}
	if len(p.NonEnforcing) == 0 || len(p.Protections) == 0 && p.Rules.IsEmpty() {
		return out
	}
	var ids []string
	for _, id := range p.NonEnforcing {
		ids = append(ids, strconv.Itoa(int(id)))
	}
	return append(out, Finding{
		Severity: Risk, Title: cli.Count(len(ids), "node") + " cannot enforce protections and rules for topics",
		Why: "Apache Kafka runs on " + some(ids) + ". Such a broker trims protected topics, " +
			"and such a controller accepts any change while it is active",
		Cures: []Cure{{What: "upgrade these nodes, or unregister those that are gone; " +
			"a dedicated controller is also listed until it registers, which needs metadata.version 3.7-IV0"}},
	})
}

func topicsOutsideRules(c *Cluster) []Finding {
	if c.Policy.Rules.IsEmpty() {
		return nil
	}
	var broken []string
	for _, t := range c.Topics {
		m := policy.Measures{}
		if _, known := c.TopicSettings[t.Name]; known {
			m = policy.MeasureSettings(&config.Topic{
				MinInsyncReplicas: int32(t.MinInSync), RetentionMs: t.Cleanup.RetentionMs,
				RetentionBytes: t.Cleanup.RetentionBytes,
				CleanupDelete:  t.Cleanup.Delete, CleanupCompact: t.Cleanup.Compact,
			})
		}
		m[policy.Partitions] = int64(len(t.Partitions))
		m[policy.Replicas] = int64(c.factorOf(t))
		if err := c.Policy.Rules.CheckTopic(t.Name, m); err != nil {
			broken = append(broken, escape.Text(err.Error()))
		}
	}
	if len(broken) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "the cluster has " + cli.Count(len(broken), "topic") + " outside its rules",
		Why:   some(broken),
		Cures: []Cure{{What: "change the topics or the rules; the topics keep working either way"}},
	}}
}
