// Package inforce compares what operators have written with what is in force. It finds the lines of a node's file that lose to
// another value, and the keys on which nodes differ. Its rules come from the columns "decider" and "agree" of the table of keys.
// Its input is what DescribeConfigs returns, so it covers Apache Kafka's nodes too, and never sees a secret.
package inforce

import (
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
)

// The reports through which a broker shows what clients often cannot reach.
const (
	ControllersKey meaning.Report[[]Node]    = meaning.ReportControllerSettings
	ListenersKey   meaning.Report[Listeners] = meaning.ReportListeners
)

// Listeners holds the security protocol of each unfenced broker's listeners, by their names.
type Listeners map[int32]map[string]string

// Source is a place that can set a key.
type Source string

// The sources, in falling precedence.
const (
	Topic            Source = "topic" // the internal topic that was created with the key
	StoredForNode    Source = "node"
	StoredForCluster Source = "cluster"
	File             Source = "file"
	Default          Source = "default"
)

// Node is the settings of one node.
type Node struct {
	ID         int32                        `json:"id"`
	Broker     bool                         `json:"broker"`
	Controller bool                         `json:"controller"`
	Weir       bool                         `json:"weir"`
	Values     map[Source]map[string]string `json:"values"`
	// Notices say why a dedicated controller's TLS files are not in force, or soon will not be.
	Notices []notice.Notice `json:"notices,omitempty"`
}

// Setting is a value with its origin.
type Setting struct {
	Name, Text string // as written
	Value      string // normalized
	Source     Source
}

func (s Setting) String() string { return s.Name + "=" + config.OneLine(s.Text) }

const (
	rolesKey  = "process.roles"
	factorKey = "default.replication.factor"
)

// NewRequest asks a node for the keys that concern other nodes too.
func NewRequest(node int32) *kmsg.DescribeConfigsRequest {
	names := []string{rolesKey, config.KeyFastDetection}
	for _, k := range config.Keys(config.ScopeBroker) {
		if k.Honoured && k.Decider != config.ByNode {
			names = append(names, k.Name)
		}
	}
	return &kmsg.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(node)), ConfigNames: names},
	}}
}

// Read returns the node that a response with synonyms describes.
func Read(id int32, resp *kmsg.DescribeConfigsResponse) (Node, error) {
	if len(resp.Resources) != 1 {
		return Node{}, errors.New("the response does not describe one node")
	}
	n := Node{ID: id, Values: map[Source]map[string]string{}}
	for _, entry := range resp.Resources[0].Configs {
		n.Weir = n.Weir || entry.Name == config.KeyFastDetection && entry.Value != nil
		for _, s := range entry.ConfigSynonyms {
			n.add(config.Synonym{Name: s.Name, Value: s.Value, Source: int8(s.Source)})
		}
	}
	n.setRoles()
	return n, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// Describe returns the Weir node that has this configuration.
func Describe(id int32, e *config.Effective) Node {
	n := Node{ID: id, Weir: true, Values: map[Source]map[string]string{}}
	for _, entry := range e.DescribeBroker() {
		for _, s := range entry.Synonyms {
			n.add(s)
		}
	}
	n.setRoles()
	return n
}

func (n *Node) add(s config.Synonym) {
	source, known := map[int8]Source{
		config.SourceBroker: StoredForNode, config.SourceClusterDefault: StoredForCluster, config.SourceStatic: File, config.SourceDefault: Default,
	}[s.Source]
	if !known || s.Value == nil {
		return
	}
	if n.Values[source] == nil {
		n.Values[source] = map[string]string{}
	}
	n.Values[source][s.Name] = *s.Value
}

// ReadTopics returns the values of the source Topic. describe returns 0 partitions for a topic that does not exist.
func ReadTopics(describe func(topic string) (partitions int, configs map[string]string)) map[string]string {
	values := map[string]string{}
	for _, k := range config.Keys(config.ScopeBroker) {
		if k.Creates == "" {
			continue
		}
		partitions, configs := describe(k.Creates)
		if value, set := configs[k.CreatesKey]; set {
			values[k.Name] = value
		} else if partitions > 0 && k.CreatesKey == config.Partitions {
			values[k.Name] = strconv.Itoa(partitions)
		}
	}
	return values
}

func (n *Node) setRoles() {
	roles := n.Values[File][rolesKey]
	n.Controller = strings.Contains(roles, "controller")
	n.Broker = !n.Controller || strings.Contains(roles, "broker")
}

// Effective returns the node's value of a key, and false if the node does not know the key.
func (n Node) Effective(name string) (Setting, bool) {
	k, listener, known := config.BaseKey(name)
	if !known {
		return Setting{}, false
	}
	names, sources := k.Synonyms, []Source{Topic, StoredForNode, StoredForCluster, File, Default}
	if listener != "" {
		names = []string{name}
	}
	if k.Decider == config.ByCluster {
		sources = []Source{StoredForCluster}
	} else if n.Weir && config.NotTaken(name) != "" {
		sources = []Source{File, Default}
	}
	for _, source := range sources {
		for _, synonym := range names {
			if source == Default && synonym == factorKey && n.Weir {
				return newSetting(synonym, "3", source), true // it describes 1, for clients of small clusters
			}
			if text, set := n.Values[source][synonym]; set {
				return newSetting(synonym, text, source), true
			}
		}
	}
	if k.Default == nil {
		return Setting{Name: name, Source: Default}, true
	}
	// Weir describes its own keys only where they are set. Apache Kafka omits those that its version lacks.
	return newSetting(name, *k.Default, Default), n.Weir
}

// newSetting needs a name that the table knows.
func newSetting(name, text string, source Source) Setting {
	k, _, _ := config.BaseKey(name)
	return Setting{Name: name, Text: config.Trim(text), Value: k.Normalize(text), Source: source}
}
