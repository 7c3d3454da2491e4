package shell

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/format"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/tool/internal/redact"
)

// node is a folder when it has children, else a file. Texts are made when they are looked at: a cluster may have many partitions.
type node struct {
	children map[string]*node
	text     func() string
}

func folder() *node { return &node{children: map[string]*node{}} }

func (n *node) names() []string { return slices.Sorted(maps.Keys(n.children)) }

// dir is the folder at a path below n, made where it is missing.
func (n *node) dir(path ...string) *node {
	for _, name := range path {
		if n.children[name] == nil {
			n.children[name] = folder()
		}
		n = n.children[name]
	}
	return n
}

func (n *node) file(name string, text func() string) { n.children[name] = &node{text: text} }

func (n *node) value(name, text string) { n.file(name, func() string { return text }) }

// build makes the tree that Apache Kafka's shell has.
func build(img *image.Image, version, commit string) *node {
	root := folder()
	local := root.dir("local")
	local.value("version", version)
	local.value("commitId", commit)
	t := tree{root.dir("image")}
	for _, path := range [][]string{{"acls", "byId"}, {"clientQuotas"}, {"cluster", "brokers"}, {"cluster", "controllers"}, {"configs"},
		{"delegationToken"}, {"features"}, {"producerIds"}, {"scram", "SCRAM-SHA-256"}, {"scram", "SCRAM-SHA-512"}, {"topics", "byId"}, {"topics", "byName"}} {
		t.dir(path...)
	}
	t.dir("features").value("metadataVersion", "Optional.empty")
	t.dir("producerIds").value("nextProducerId", "-1")
	t.value("provenance", fmt.Sprintf("offset %d, epoch %d, time %s[UTC]", img.Offset, img.Epoch, instant(img.TimestampMs)))
	for r := range img.Records {
		t.add(redact.Record(r.Record))
	}
	return root
}

// tree takes the records of a snapshot.
type tree struct{ *node }

func (t tree) add(r records.Metadata) {
	switch r := r.(type) {
	case *records.FeatureLevelRecord:
		t.feature(r)
	case *records.RegisterBrokerRecord:
		t.dir("cluster", "brokers").file(number(r.BrokerID), func() string { return brokerText(r) })
	case *records.RegisterControllerRecord:
		t.dir("cluster", "controllers").file(number(r.ControllerID), func() string { return controllerText(r) })
	case *records.TopicRecord:
		id := r.TopicID.String()
		topic := t.dir("topics", "byId", id)
		topic.value("id", id)
		topic.value("name", r.Name)
		t.dir("topics", "byName").children[r.Name] = topic
	case *records.PartitionRecord:
		t.dir("topics", "byId", r.TopicID.String()).file(number(r.PartitionID), func() string { return partitionText(r) })
	case *records.ConfigRecord:
		if r.ResourceType == image.ResourceBrokerLogger { // brokers keep these to themselves
			return
		}
		value := ""
		if r.Value != nil {
			value = *r.Value
		}
		t.dir("configs", resource(r.ResourceType, r.ResourceName)).value(r.Name, value)
	case *records.ClientQuotaRecord:
		t.dir("clientQuotas", quotaName(r.Entity)).value(r.Key, records.FloatText(r.Value))
	case *records.ProducerIdsRecord:
		t.dir("producerIds").value("nextProducerId", strconv.FormatInt(r.NextProducerID, 10))
	case *records.UserScramCredentialRecord:
		mechanism := map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}[r.Mechanism]
		t.dir("scram", mechanism).value(r.Name, fmt.Sprintf("ScramCredentialData(salt=%[1]s, storedKey=%[1]s, serverKey=%[1]s, iterations=%d)",
			redact.Hidden, r.Iterations))
	case *records.AccessControlEntryRecord:
		t.dir("acls", "byId").value(r.ID.String(), aclText(r))
	case *records.DelegationTokenRecord:
		t.dir("delegationToken").value(r.TokenID, tokenText(r))
	}
}

func (t tree) feature(r *records.FeatureLevelRecord) {
	if r.Name != image.FeatureMetadata {
		t.dir("features").value("finalized_"+r.Name, number(int32(r.FeatureLevel)))
		return
	}
	name := number(int32(r.FeatureLevel))
	if release, ok := format.ReleaseOf(r.FeatureLevel); ok {
		name = release.Name
	}
	t.dir("features").value("metadataVersion", "Optional["+name+"]")
}

func number(n int32) string { return strconv.Itoa(int(n)) }

// resource is the folder of a configuration: TOPIC:orders, or BROKER for the defaults of all.
func resource(kind int8, name string) string {
	text := map[int8]string{image.ResourceTopic: "TOPIC", image.ResourceBroker: "BROKER",
		image.ResourceClientMetrics: "CLIENT_METRICS", image.ResourceGroup: "GROUP"}[kind]
	if name != "" {
		text += ":" + name
	}
	return text
}

// quotaName is the folder of an entity: clientId(app)_user(alice). Apache Kafka's shell fails on the default of a kind, which is
// <default> here.
func quotaName(entity []records.ClientQuotaRecordEntity) string {
	var parts []string
	for _, e := range entity {
		name := "<default>"
		if e.EntityName != nil {
			name = *e.EntityName
		}
		kind := e.EntityType
		if kind == "client-id" {
			kind = "clientId"
		}
		parts = append(parts, kind+"("+name+")")
	}
	slices.Sort(parts)
	return strings.Join(parts, "_")
}
