package doctor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/escape"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

const (
	localRetentionKey = "local.retention.ms"
	copyDisabledKey   = "remote.log.copy.disable"

	// lateUpload is also the limit of the alert WeirUploadsLate.
	lateUpload = 15 * time.Minute
)

func (c *Cluster) isTiered(topic string) bool {
	return config.IsTrue(c.TopicSettings[topic][config.TieredKey].Value)
}

// remoteUsage needs the settings of the topics.
func (r *reader) remoteUsage(ctx context.Context) (err error) {
	var tiered []Partition
	r.EachPartition(func(t Topic, p Partition) {
		if r.isTiered(t.Name) && r.served(p) {
			tiered = append(tiered, p)
		}
	})
	r.Remote, err = admin.ReadRemoteUsage(ctx, r.Client, tiered)
	for p, usage := range r.Remote {
		r.updateLog(p, func(l *Log) { l.Bytes += usage.OnlyBytes })
	}
	return err
}

// lateUploads also finds uploads that hang or that a quota holds back, of which no broker reports a failure.
func lateUploads(c *Cluster) []Finding {
	var late []Partition
	var bytes int64
	c.EachPartition(func(_ Topic, p Partition) {
		if usage := c.Remote[p.Name()]; usage.WaitMs >= lateUpload.Milliseconds() {
			late, bytes = append(late, p), bytes+usage.Pending.Bytes
		}
	})
	if late == nil {
		return nil
	}
	worst := slices.MaxFunc(late, func(a, b Partition) int { return cmp.Compare(c.Remote[a.Name()].WaitMs, c.Remote[b.Name()].WaitMs) })
	return []Finding{{
		Severity: Risk, Title: "uploads to remote storage are late on " + cli.Count(len(late), "partition"),
		Why: fmt.Sprintf("%s cannot leave the local disks; a segment of %s has waited for %s on broker %d",
			cli.Size(bytes), worst, span(c.Remote[worst.Name()].WaitMs), worst.Leader),
		Cures: []Cure{
			{What: "fix any finding about the store"},
			{What: "or raise remote.log.manager.copy.max.bytes.per.second and remote.log.manager.copier.thread.pool.size"},
		},
	}}
}

// unequalStores compares the brokers that run Weir. Apache Kafka hides the settings of its store.
func unequalStores(c *Cluster) []Finding {
	byStore := map[string][]int32{}
	for _, b := range c.Brokers {
		if store, reported := c.Settings[b.ID][tier.StoreKey]; reported {
			byStore[store.Value] = append(byStore[store.Value], b.ID)
		}
	}
	if len(byStore) < 2 {
		return nil
	}
	var uses []string
	for _, store := range slices.Sorted(maps.Keys(byStore)) {
		uses = append(uses, cmp.Or(escape.Text(store), "no store")+" on "+cli.Join(byStore[store], ", "))
	}
	f := Finding{
		Title: "the brokers name different stores for tiered storage",
		Why:   some(uses) + "; unless these are one store, a new leader cannot read what the previous one has uploaded",
		Cures: []Cure{{What: "give all brokers the same store, copy any objects of the others into it, and restart them one at a time"}},
	}
	if slices.ContainsFunc(c.Topics, func(t Topic) bool { return c.isTiered(t.Name) }) {
		f.Severity = Risk
	}
	return []Finding{f}
}

// unsafeRemoteMetadata finds settings with which the only list of the remote segments can lose records.
func unsafeRemoteMetadata(c *Cluster) []Finding {
	t := c.Topic(tier.MetadataTopic)
	if t == nil || c.TopicSettings[t.Name] == nil {
		return nil
	}
	var causes, fixes []string
	add := func(unsafe bool, key, safe string) {
		if unsafe {
			causes, fixes = append(causes, key+"="+c.TopicSettings[t.Name][key].Value), append(fixes, key+"="+safe)
		}
	}
	add(t.Cleanup.Compact, "cleanup.policy", "delete")
	add(t.Cleanup.RetentionMs >= 0, "retention.ms", "-1")
	add(t.Cleanup.RetentionBytes >= 0, "retention.bytes", "-1")
	add(config.IsTrue(c.TopicSettings[t.Name][uncleanKey].Value) && c.factorOf(*t) > 1, uncleanKey, "false")
	add(t.MinInSync == 1 && c.factorOf(*t) >= config.DefaultReplicas, "min.insync.replicas", "2")
	if causes == nil {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: "the settings of " + t.Name + " can lose the list of remote segments",
		Why:   "it has " + cli.Join(causes, " and ") + "; no broker can read a segment that is not listed there",
		Cures: []Cure{{What: "correct them", Command: c.setTopic(t.Name, fixes...)}},
	}}
}

// shortenLocalRetention proposes an hour, or half of a local retention that is already as short.
func (c *Cluster) shortenLocalRetention(t *Topic) []Cure {
	keep := time.Hour.Milliseconds()
	local, _ := c.TopicSettings[t.Name].number(localRetentionKey)
	for _, ms := range []int64{local, t.Cleanup.RetentionMs} {
		if ms >= 0 && ms <= keep {
			keep = ms / 2
		}
	}
	return []Cure{{
		What: fmt.Sprintf("keep less of %s on the local disks: here %s, which frees only what is uploaded",
			t.Name, span(keep)),
		Cost:    "its older records are read from remote storage",
		Command: c.setTopic(t.Name, localRetentionKey+"="+strconv.FormatInt(keep, 10)),
	}}
}

// adviseOnKeptObjects handles the deletions that a restored cluster postpones. It reports false once they are allowed.
func adviseOnKeptObjects(c *Cluster, n Notice, f *Finding) bool {
	const key = "weir.remote.storage.keep.objects"
	if n.Details["setting"] != key {
		return true
	}
	f.Cures[0].What = "once the old cluster is permanently gone, set " + key + "=false for the whole cluster"
	for _, node := range c.NodeSettings {
		if s, known := node.Effective(key); known && node.ID == n.Broker {
			return config.IsTrue(s.Value)
		}
	}
	return true
}
