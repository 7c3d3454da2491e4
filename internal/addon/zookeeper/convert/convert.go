// Package convert turns the znodes of a ZooKeeper-mode cluster, Apache Kafka 0.11 to 3.9, into KRaft metadata. It is pure:
// equal trees give equal exports, generated ids included. Whatever it leaves out or changes becomes a finding.
//
//	tree.go       the znodes, and which of them are read
//	json.go       strict reading of their JSON
//	cluster.go    cluster id, running operations, producer ids
//	topics.go     assignments and partition states
//	configs.go    topic and broker settings
//	clients.go    quotas, SCRAM credentials and delegation tokens
//	acls.go       ACLs
//	consumers.go  offsets of the Scala consumers
//	export.go     the result, and its form as records
package convert

import (
	"crypto/sha3"
	"fmt"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// MetadataVersion is 3.9-IV0, which Apache Kafka 3.9 can still run.
const MetadataVersion int16 = 21

// Severity says what a finding means for the conversion.
type Severity int

const (
	// Advice is a difference that needs no action.
	Advice Severity = iota
	// Risk is something in use that may stop working.
	Risk
	// Blocker stops the conversion.
	Blocker
)

// Finding is one kind of difference, with everything that it concerns.
type Finding struct {
	Severity Severity
	Title    string
	Items    []string // never a secret
	Effect   string   // the consequence or the remedy
}

// Options describe the broker through which the tree was read.
type Options struct {
	Chroot   string
	Settings map[string]string // its server.properties
	Choices
}

// Choices are the operator's decisions. An export records them, so that it can be compared with ZooKeeper later.
type Choices struct {
	WithoutACLs  bool
	LeaderEpochs map[string]int32 // by topic, the lowest leader epoch that its partitions get
}

// Result is the outcome of a conversion.
type Result struct {
	Export      *Export // nil if a finding is a Blocker
	Findings    []Finding
	LiveBrokers []string // ids; their state may still change
	Offsets     []Offset
	Foreign     []string // the chroot's children that are not Apache Kafka's
}

type findingKey struct{ title, effect string }

type converter struct {
	root     *Node
	export   Export
	delta    *image.Delta
	topics   map[string]int // the number of partitions of each converted topic
	result   Result
	findings map[findingKey]int // index in result.Findings
	blocked  bool
}

// Convert converts the tree below a cluster's chroot.
func Convert(root *Node, opts Options) Result {
	c := &converter{
		root: root, delta: image.NewDelta(image.New()), topics: map[string]int{}, findings: map[findingKey]int{},
		export: Export{Chroot: opts.Chroot, Settings: controllerSettings(opts.Settings), GeneratedIDs: map[string]bool{}, Choices: opts.Choices},
	}
	if !c.readClusterID() {
		return c.result
	}
	c.emit(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureMetadata, FeatureLevel: MetadataVersion}})
	c.checkLayout(root, Needed(), "")
	c.checkOperations()
	c.convertTopics()
	c.convertTopicConfigs()
	c.convertBrokerConfigs()
	c.convertClients()
	c.convertTokens()
	c.convertACLs()
	c.convertProducerIDs()
	c.collectOffsets()
	if !c.blocked {
		c.export.Image = c.delta.Image()
		c.result.Export = &c.export
		c.checkMinISR()
	}
	return c.result
}

func (c *converter) report(s Severity, title, item, effect string) {
	key := findingKey{title, effect}
	i, ok := c.findings[key]
	if !ok {
		i, c.findings[key] = len(c.result.Findings), len(c.result.Findings)
		c.result.Findings = append(c.result.Findings, Finding{Severity: s, Title: title, Effect: effect})
	}
	c.result.Findings[i].Items = append(c.result.Findings[i].Items, item)
	c.blocked = c.blocked || s == Blocker
}

// refuse reports a znode that has no certain meaning.
func (c *converter) refuse(path string, err error) {
	c.report(Blocker, "znodes that cannot be converted", path+": "+err.Error(), "correct or remove each with Apache Kafka's tools")
}

func (c *converter) emit(v records.Versioned) {
	if err := c.delta.Replay(v); err != nil {
		c.refuse("the metadata", err)
	}
}

// deriveID returns an id that depends only on the cluster and the parts, so that a repeated export gives the same file.
func (c *converter) deriveID(parts ...string) uuid.UUID {
	stream := sha3.NewSHAKE128()
	fmt.Fprintf(stream, "%q%q", c.export.ClusterID, parts)
	return uuid.Random(stream)
}
