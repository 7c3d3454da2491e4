package adopt

import (
	"slices"

	"weir/internal/common/config"
)

const titleDefaults = "Weir behaves differently by default"

// checkDefaults reports where a node's settings mean something else on Weir than on Apache Kafka.
func (r *Report) checkDefaults(n Node) {
	const (
		keyFactor  = "default.replication.factor"
		keyAcksOne = "weir.acks.one.commit.enable"
	)
	if n.Config.Controller && n.Static.Automatic(keyFactor) {
		r.add(Advice, titleDefaults, "a new topic gets three replicas, or one on each broker if there are fewer, "+
			"unless its creator names a number; %s=1 keeps Kafka's default", keyFactor)
	}
	if !n.Config.Broker {
		return
	}
	isSecured := func(l config.Listener) bool { return l.SASL() || l.TLS() }
	mayNeedLogin := n.Static.Authorizer() || slices.ContainsFunc(n.Config.Listeners, isSecured)
	if n.Config.MetricsListener != nil && mayNeedLogin && !n.Static.Bool(config.KeyMetricsAnonymous) {
		r.add(Advice, titleDefaults, "with an authorizer, or logins on all listeners, metrics that name topics, "+
			"groups, users or client ids need a login with "+
			"Describe on the cluster, so give the scraper one first, or alerts on them fall silent; "+
			"%s=true shows them to anybody", config.KeyMetricsAnonymous)
	}
	if _, isSet := n.Static.Raw(keyAcksOne); !isSet {
		r.add(Advice, titleDefaults, "acks=1 waits for the commit, as acks=all does, and is refused below %s; "+
			"%s=false restores Kafka's meaning", keyMinISR, keyAcksOne)
	}
	if _, isSet := n.Static.Raw(config.KeyOffsetsRetention); !isSet {
		r.add(Advice, titleDefaults, "a group's offsets do not expire while their topic exists; "+
			"%s=10080 restores Kafka's seven days", config.KeyOffsetsRetention)
	}
	r.add(Advice, titleDefaults, "retention counts from a record's arrival at least, so records with old timestamps "+
		"take space for longer")
	r.add(Advice, titleDefaults, "share groups skip aborted records and wait at an open transaction; "+
		"%s=read_uncommitted on a group restores Kafka's behaviour", config.KeyShareIsolation)
}

// checkMinimum reports that an existing cluster has a minimum that a new one would not get.
func (r *Report) checkMinimum(n Node, effective *config.Effective) {
	if n.Config.Broker && effective.Int(keyMinISR) == 1 {
		r.add(Advice, titleDefaults, "a new cluster has %s=2, but this one has 1, so one lost disk can lose "+
			"acknowledged records; unless a file sets it, a stored 1 becomes 2 once all nodes run this release",
			keyMinISR)
	}
}

// checkFlushing reports that writes wait for the disk, unless the node's file has a choice about that.
func (r *Report) checkFlushing(n Node, effective *config.Effective) {
	entry, _ := effective.Describe(config.KeySync)
	if n.Config.Broker && entry.IsDefault && effective.Long(config.KeyBrokerFlushMessages) != 1 {
		r.add(Advice, titleDefaults, "a write is acknowledged only once it is on disk, which takes longer on a slow "+
			"disk; %s=false restores Kafka's behaviour", config.KeySync)
	}
}
