package doctor

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"weir/internal/admin"
	"weir/internal/base/escape"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/metadata/policy"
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
	out = checkFloors(p)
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

func checkFloors(p admin.Policy) (out []Finding) {
	if held := slices.Sorted(maps.Keys(p.HeldByFloor)); len(held) > 0 {
		out = append(out, Finding{
			Severity: Risk, Title: "a broker's defaults would shorten the retention of " + escape.Text(some(held)),
			Why: escape.Text(held[0]+" is protected with "+p.HeldByFloor[held[0]]) +
				". That broker needs more space than its defaults suggest, and deletes records if that is lifted",
			Cures: []Cure{{What: "give all brokers the same retention defaults; to accept shorter ones and lose " +
				"those records, lift the protection and put it back"}},
		})
	}
	if len(p.WithoutFloor) > 0 {
		out = append(out, Finding{
			Severity: Advice, Title: "the retention of " + escape.Text(some(p.WithoutFloor)) + " has no floor yet",
			Why: "despite the protection, a broker with shorter defaults would delete records sooner",
			Cures: []Cure{{What: "keep the brokers' retention defaults equal until the topics have leaders, " +
				"and these and the active controller run Weir"}},
		})
	}
	return out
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
