package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/ops/cli"
)

// For Kubernetes, a cluster is a namespace and a name. Files from two namespaces may thus be for two clusters, or for
// operators that serve one cluster from several namespaces.

type resourceID struct{ kind, name string }

type clusterID struct{ namespace, name string }

// placed is the first resource with some resourceID.
type placed struct {
	at        Position
	namespace string
	spec      string // from describeTree
}

// namespaces is what the resources say about where they belong.
type namespaces struct {
	resources map[resourceID]placed
	byKind    map[string]map[string]bool // those that hold KafkaTopic and KafkaUser resources
	clusters  map[clusterID]bool         // the Kafka resources
}

func newNamespaces() namespaces {
	return namespaces{
		resources: map[resourceID]placed{},
		byKind:    map[string]map[string]bool{"KafkaTopic": {}, "KafkaUser": {}},
		clusters:  map[clusterID]bool{},
	}
}

const separateAdvice = "; apply each namespace's files to its own cluster"

// placeResource records a resource, and reports whether another namespace has declared it already. If the two differ,
// that is a problem.
func (p *parser) placeResource(n *yaml.Node, id resourceID, metadata fields, spec *yaml.Node) (isRepeated bool) {
	this := placed{p.locate(n), readNamespace(metadata), describeTree(spec)}
	if this.namespace != "" {
		p.namespaces.byKind[id.kind][this.namespace] = true
	}
	first, exists := p.namespaces.resources[id]
	switch {
	case !exists:
		p.namespaces.resources[id] = this
	case first.spec == this.spec:
	case first.namespace == this.namespace:
		p.warnf(n, "%s %q is also declared at %s, and Kubernetes would keep only one", id.kind, id.name, first.at)
	default:
		p.failf(n, "%s %.80q of namespace %.80q differs from that of namespace %.80q at %s"+separateAdvice,
			id.kind, id.name, cmp.Or(this.namespace, "default"), cmp.Or(first.namespace, "default"), first.at)
	}
	return exists && first.namespace != this.namespace
}

func readNamespace(metadata fields) string {
	if isNull(metadata["namespace"]) {
		return ""
	}
	return metadata["namespace"].Value
}

// noteCluster remembers a Kafka resource.
func (p *parser) noteCluster(f fields) {
	metadata := indexEntries(p.peekEntries(f["metadata"]))
	if metadata["name"] != nil {
		p.namespaces.clusters[clusterID{readNamespace(metadata), metadata["name"].Value}] = true
	}
}

// checkNamespaces refuses resources that are shown to be for two clusters, and warns of those that may be.
// One cluster can take its topics from one namespace, and its users from another.
func (p *parser) checkNamespaces() {
	withCluster := map[string]bool{}
	for _, kind := range sortKeys(p.namespaces.byKind) {
		names := sortKeys(p.namespaces.byKind[kind])
		for _, name := range names {
			if p.namespaces.clusters[clusterID{name, p.strimziCluster}] {
				withCluster[name] = true
			}
		}
		if len(names) > 1 {
			const format = "the %s resources of the namespaces %.300q all go to this cluster; " +
				"if those are for different clusters, apply them separately"
			p.spec.Warnings = append(p.spec.Warnings, fmt.Sprintf(format, kind, cli.Some(names)))
		}
	}
	if len(withCluster) > 1 {
		const format = "the namespaces %.300q each have their own cluster %.80q" + separateAdvice
		p.problems = append(p.problems, fmt.Errorf(format, cli.Some(sortKeys(withCluster)), p.strimziCluster))
	}
}

// describeTree gives equal text to trees that differ only in style, and in the order of their entries and items.
func describeTree(n *yaml.Node) string {
	if isNull(n) {
		return ""
	}
	n = resolve(n)
	var parts []string
	switch n.Kind {
	case yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			parts = append(parts, describeTree(pair[0])+":"+describeTree(pair[1]))
		}
	case yaml.SequenceNode:
		for _, item := range n.Content {
			parts = append(parts, describeTree(item))
		}
	default:
		return fmt.Sprintf("%q", n.Value)
	}
	slices.Sort(parts)
	return "(" + strings.Join(parts, ",") + ")"
}
