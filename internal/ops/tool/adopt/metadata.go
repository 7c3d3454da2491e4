package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
)

const jmxReporter = "org.apache.kafka.common.metrics.JmxReporter"

func (r *Report) describe(n Node, img *image.Image) {
	level := img.Features().Metadata
	if level == 0 {
		r.add(Advice, "this node has no metadata yet", "stored settings were not checked: also examine a node that has run in the cluster")
		return
	}
	version := strconv.Itoa(int(level))
	if release, known := format.ReleaseOf(level); known {
		version = release.Name
	}
	r.summary = fmt.Sprintf("node %d (%s): metadata.version %s, topics %d, partitions %d", n.Config.NodeID,
		strings.Join(n.Static.List("process.roles"), ","), version, img.NumTopics(), img.NumPartitions())
}

// checkFeatures reports the finalized features that Weir does not serve.
func (r *Report) checkFeatures(img *image.Image) {
	for name, level := range img.Features().All() {
		if _, known := format.FeatureNamed(name); !known { // the start's own check judges the levels of the others
			r.add(Risk, "features that Weir does not know", "%s=%d: clients that need it would fail", name, level)
		}
	}
}

// checkRanges reports ACLs that Apache Kafka 4.4 may apply and Weir does not, at the cluster's metadata.version.
func (r *Report) checkRanges(img *image.Image) {
	if img.Features().CIDRHosts() {
		return
	}
	hosts := map[string]bool{}
	for e := range img.ACLs().All() {
		if network, err := acl.ParseRange(e.Host); err == nil {
			hosts[network.String()] = true
		}
	}
	if len(hosts) > 0 {
		r.add(Risk, "ACLs for CIDR ranges would match nobody", "%s: they take effect with metadata.version 4.4-IV1",
			abbreviate(slices.Sorted(maps.Keys(hosts))))
	}
}

func storedBrokerConfigs(n Node, img *image.Image) (defaults, own map[string]string) {
	return img.Configs(image.ResourceBroker, ""), img.Configs(image.ResourceBroker, strconv.Itoa(int(n.Config.NodeID)))
}

func (r *Report) checkBrokerConfigs(n Node, img *image.Image) {
	defaults, own := storedBrokerConfigs(n, img)
	effective := config.NewEffective(n.Static, defaults, own)
	for _, key := range []string{"metric.reporters", "kafka.metrics.reporters", "security.providers"} {
		value, _ := effective.Value(key)
		for class := range strings.SplitSeq(value, ",") {
			if class = strings.TrimSpace(class); class != "" && class != jmxReporter {
				r.add(Risk, "Java plug-ins that would not run", "%s: %s", key, class)
			}
		}
	}
	r.checkTelemetry(effective, img)
	r.checkMirrors(img)
	r.checkDefaults(n)
	r.checkFlushing(n, effective)
	if img.Features().Metadata != 0 { // otherwise the stored value is unknown
		r.checkMinimum(n, effective)
	}
	for _, key := range n.Static.Names() {
		if value, _ := n.Static.Raw(key); strings.HasSuffix(key, "interceptor.classes") && strings.TrimSpace(value) != "" {
			r.add(Risk, "Java plug-ins that would not run", "%s", key)
		}
	}
	for _, w := range effective.Ignored() {
		if !config.IsFileOnly(w.Key) {
			r.add(Risk, "stored broker settings that are invalid", "%s: %s", w.Key, w.Message)
		}
	}
	for range img.ScramCredentials() {
		r.add(Advice, "deleting a SCRAM user closes its connections and ends its delegation tokens",
			"rotate a password by setting the new one, not by deleting the user first")
		break
	}
	for _, values := range []map[string]string{defaults, own} {
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if config.IsFileOnly(key) {
				r.add(Risk, "stored settings that Weir takes only from the file",
					"%s: check the file's value, then delete the stored one", key)
				continue
			}
			why := config.NotTaken(key)
			if _, _, known := config.BaseKey(key); !known && !strings.HasPrefix(key, "weir.") {
				why = "unknown or retired key"
			}
			if why != "" {
				r.add(Advice, "stored broker settings without effect", "%s: %s", key, why)
			}
		}
	}
}

// checkMirrors reports topics that Apache Kafka treats as ordinary ones, and Weir would mirror again.
func (r *Report) checkMirrors(img *image.Image) {
	var names []string
	for state := range img.Mirrors().Topics() {
		if topic, ok := img.TopicByID(state.ID); ok && !state.Writable() {
			names = append(names, topic.Name)
		}
	}
	if slices.Sort(names); len(names) > 0 {
		r.add(Risk, "mirror topics would refuse writes", "%s: their mirrors have not ended; see weir mirror", abbreviate(names))
	}
}

// checkTelemetry warns if a reporter may be receiving clients' metrics, and Weir has no collector to send them to.
func (r *Report) checkTelemetry(effective *config.Effective, img *image.Image) {
	const endpoint = "weir.telemetry.otlp.endpoint"
	custom := slices.ContainsFunc(effective.List("metric.reporters"), func(class string) bool { return class != jmxReporter })
	if !custom || effective.String(endpoint) != "" {
		return
	}
	var names []string
	for resource := range img.ConfigResources() {
		if resource.Type == image.ResourceClientMetrics {
			names = append(names, resource.Name)
		}
	}
	if len(names) > 0 {
		r.add(Risk, "client telemetry would stop", "subscriptions %s: set %s to forward the metrics to a collector", abbreviate(names), endpoint)
	}
}

func (r *Report) checkTopicConfigs(n Node, img *image.Image) {
	defaults, own := storedBrokerConfigs(n, img)
	effective := config.NewEffective(n.Static, defaults, own)
	var tiered, suspended []string
	skipped := map[string][]string{} // topics by setting
	for topic := range img.Topics() {
		overrides := img.Configs(image.ResourceTopic, topic.Name)
		resolved, warnings := effective.StoredTopic(overrides)
		for _, w := range warnings {
			setting := w.Key + ": " + w.Message
			skipped[setting] = append(skipped[setting], topic.Name)
		}
		if resolved.CleanupSuspended {
			suspended = append(suspended, topic.Name)
		}
		if config.Tiered(overrides) {
			tiered = append(tiered, topic.Name)
		}
	}
	if len(tiered) > 0 && !n.Static.Tiering() {
		r.add(Risk, "this node has no store for tiered storage", "%s: give it the store of the other nodes, or it cannot serve or alter these topics", abbreviate(tiered))
	}
	if len(suspended) > 0 {
		r.add(Risk, "retention and compaction would be suspended", "%s: correct the invalid setting", abbreviate(suspended))
	}
	for _, setting := range slices.Sorted(maps.Keys(skipped)) {
		r.add(Advice, "stored topic settings without effect", "%s (%s)", setting, abbreviate(skipped[setting]))
	}
}
