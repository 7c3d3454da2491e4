package manifest

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/spelling"
	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

var strimziQuotaKeys = map[string]string{
	"producerByteRate": "producer_byte_rate", "consumerByteRate": "consumer_byte_rate",
	"requestPercentage": "request_percentage", "controllerMutationRate": "controller_mutation_rate",
}

// readResource reads a document for Kubernetes.
func (p *parser) readResource(n *yaml.Node, f fields) {
	kind := p.requireName(n, f, "kind")
	switch kind {
	case "List", "KafkaTopicList", "KafkaUserList":
		for _, item := range listItems(f["items"]) {
			p.readResource(item, indexEntries(p.readEntries(item)))
		}
		return
	case "KafkaTopic", "KafkaUser":
	default:
		p.skipResource(n, f, kind)
		return
	}
	p.hasDocument = true
	apiVersion := p.requireName(n, f, "apiVersion")
	isStrimzi := strings.HasPrefix(apiVersion, "kafka.strimzi.io/")
	if !isStrimzi {
		p.failf(n, "a %s of %.60q is not supported, only one of kafka.strimzi.io", kind, apiVersion)
		return
	}
	p.readFields(n, "apiVersion", "kind", "metadata", "spec", "status")
	metadata := indexEntries(p.readEntries(f["metadata"]))
	name := p.requireName(n, metadata, "name")
	if name == "" {
		return
	}
	if !p.readManaged(metadata) {
		p.warnf(n, "skipped %s %q, which is paused or not managed", kind, name)
		return
	}
	p.checkStrimziCluster(metadata)
	isRepeated := p.placeResource(n, resourceID{kind, name}, metadata, f["spec"])
	if isRepeated {
		return
	}
	if kind == "KafkaTopic" {
		p.readKafkaTopic(metadata["name"], f["spec"])
	} else {
		p.readKafkaUser(metadata["name"], f["spec"])
	}
}

// skipResource refuses what is probably meant to be read, because a skipped DENY would go unnoticed.
func (p *parser) skipResource(n *yaml.Node, f fields, kind string) {
	p.requireName(n, f, "apiVersion")
	for _, known := range []string{"KafkaTopic", "KafkaUser"} {
		if spelling.IsWithin(fold(kind), fold(known), 1) {
			p.failf(f["kind"], "unknown kind %q; did you mean %s?", kind, known)
		}
	}
	if kind == "Kafka" {
		p.noteCluster(f)
	}
	p.warnf(n, "skipped a %.40q; only KafkaTopic and KafkaUser are read", kind)
}

func (p *parser) readManaged(metadata fields) bool {
	const managed, paused = "strimzi.io/managed", "strimzi.io/pause-reconciliation"
	annotations := indexEntries(p.readEntries(metadata["annotations"]))
	has := func(key, value string) bool {
		return annotations[key] != nil && strings.EqualFold(annotations[key].Value, value)
	}
	return !has(managed, "false") && !has(paused, "true")
}

// checkStrimziCluster keeps the rights that are meant for one cluster from being granted on another.
func (p *parser) checkStrimziCluster(metadata fields) {
	label := indexEntries(p.readEntries(metadata["labels"]))["strimzi.io/cluster"]
	switch {
	case label == nil:
	case p.strimziCluster == "":
		p.strimziCluster = label.Value
	case p.strimziCluster != label.Value:
		p.failf(label, "this is for the cluster %.80q, but earlier resources are for %.80q; apply them separately",
			label.Value, p.strimziCluster)
	}
}

func (p *parser) readKafkaTopic(n, spec *yaml.Node) {
	f := p.readFields(spec, "topicName", "partitions", "replicas", "config")
	name := n.Value
	if !isNull(f["topicName"]) {
		name = p.readName(f["topicName"], "topicName")
	}
	if admin.InternalContent(name) != "" { // older operators made a resource for every topic
		p.warnf(n, "skipped %s, which the brokers manage", name)
		return
	}
	p.addTopic(n, name, f)
}

func (p *parser) readKafkaUser(n, spec *yaml.Node) {
	f := p.readFields(spec, "authentication", "authorization", "quotas", "template")
	if f["template"] != nil {
		p.warnf(f["template"], "template is ignored, because no Secret is written")
	}
	user := p.readAuthentication(n, f["authentication"])
	p.spec.Principals["User:"+user] = true
	p.spec.Accounts[user] = p.locate(n)
	authorization := p.readFields(f["authorization"], "type", "acls")
	if authorization["type"] != nil {
		p.readChoice(authorization["type"], "the type of authorization", "simple")
	}
	for _, rule := range listItems(authorization["acls"]) {
		p.readRule(rule, "User:"+user)
	}
	q := Quota{Entity: Entity{"user": user}, Limits: map[string]float64{}}
	limits := p.readFields(f["quotas"], sortKeys(strimziQuotaKeys)...)
	for _, field := range sortKeys(strimziQuotaKeys) {
		if key := strimziQuotaKeys[field]; limits[field] != nil {
			p.addLimit(&q, limits[field], key)
		}
	}
	if len(q.Limits)+len(q.Resets) > 0 {
		p.addQuota(f["quotas"], q)
	}
}

// readAuthentication returns the name by which brokers know the user.
func (p *parser) readAuthentication(name, n *yaml.Node) string {
	if isNull(n) {
		return name.Value
	}
	f := p.readFields(n, "type", "password", "validityDays", "renewalDays")
	if f["type"] == nil {
		p.failf(n, "type is missing")
		return name.Value
	}
	switch p.readChoice(f["type"], "the type of authentication", "scram-sha-512", "tls", "tls-external") {
	case "scram-sha-512":
		u := User{Name: name.Value, Mechanisms: []string{defaultMechanism}}
		p.warnf(n, "no Secret is read or written; the password of %q comes from %s", u.Name, u.DefaultVariable())
		p.addUser(name, u)
		return u.Name
	case "tls":
		p.warnf(n, "no certificate is issued; the user needs one with the subject %q", "CN="+name.Value)
	}
	return "CN=" + name.Value
}

func (p *parser) readRule(n *yaml.Node, principal string) {
	f := p.readFields(n, "resource", "type", "host", "operation", "operations")
	resource := p.readFields(f["resource"], "type", "name", "patternType")
	if resource["type"] == nil || isNull(f["operation"]) == isNull(f["operations"]) {
		p.failf(n, "a rule needs a resource with a type, and either operations or operation")
		return
	}
	kind := p.readChoice(resource["type"], "a resource's type", "topic", "group", "cluster", "transactionalId")
	e := acl.Entry{
		ResourceType: resourceKeys[kind], ResourceName: acl.ClusterName, Pattern: kmsg.ACLResourcePatternTypeLiteral,
		Principal: principal, Host: p.readHost(f),
	}
	pattern := p.readOption(resource, "patternType", "literal", "prefix")
	if kind != "cluster" {
		e.ResourceName = p.requireName(f["resource"], resource, "name")
		if pattern == "prefix" {
			e.Pattern = kmsg.ACLResourcePatternTypePrefixed
		}
	}
	permission := p.readOption(f, "type", "allow", "deny")
	p.addACLs(n, e, permission, f["operation"])
	p.addACLs(n, e, permission, f["operations"])
}

// readOption is readChoice for a field whose default is the first choice.
func (p *parser) readOption(f fields, key string, choices ...string) string {
	if f[key] == nil {
		return choices[0]
	}
	return p.readChoice(f[key], key, choices...)
}
