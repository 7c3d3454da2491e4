package manifest

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/lazy"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
)

// Format writes a cluster as a file. Equal clusters give equal text.
func Format(s *State) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(formatState(s)); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return out.Bytes(), err
}

// FormatJSON is Format in JSON, which Parse also reads.
func FormatJSON(s *State) ([]byte, error) {
	var document any
	if err := formatState(s).Decode(&document); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(document, "", "  ")
	return append(escape.JSON(text), '\n'), err
}

func formatState(s *State) *yaml.Node {
	root := newMapping()
	putSection(root, "topics", formatTopics(s))
	putSection(root, "protectedPrefixes", formatPrefixes(s.Policy))
	putSection(root, "users", formatUsers(s.Users))
	putSection(root, "acls", formatACLs(s.ACLs))
	putSection(root, "quotas", formatQuotas(s.Quotas))
	formatSubjects(root, s.Subjects)
	return root
}

func formatTopics(s *State) *yaml.Node {
	topics := newMapping()
	for _, name := range sortKeys(s.Topics) {
		t, topic, settings := s.Topics[name], newMapping(), newMapping()
		put(topic, "partitions", newValue(strconv.Itoa(int(t.Partitions))))
		put(topic, "replicas", newValue(strconv.Itoa(int(t.Replicas))))
		if slices.Contains(s.Policy.Exempt, name) {
			put(topic, "protected", newValue("false"))
		} else if slices.Contains(s.Policy.Protections, policy.Protection{Name: name}) {
			put(topic, "protected", newValue("true"))
		}
		for _, key := range sortKeys(t.Config) {
			if !belongsToReassignment(key) {
				put(settings, key, newValue(addUnit(key, normalize(key, t.Config[key]))))
			}
		}
		putSection(topic, "config", settings)
		put(topics, name, topic)
	}
	return topics
}

func formatPrefixes(p admin.Policy) *yaml.Node {
	var prefixes []string
	for _, protection := range p.Protections {
		if protection.IsPrefix {
			prefixes = append(prefixes, protection.Name)
		}
	}
	slices.Sort(prefixes)
	return newNames(prefixes)
}

func formatUsers(all map[string]Credentials) *yaml.Node {
	users := newMapping()
	for _, name := range sortKeys(all) {
		user := newMapping()
		put(user, "mechanisms", newNames(sortKeys(all[name])))
		var counts []int32
		for _, c := range all[name] {
			counts = append(counts, c.Iterations)
		}
		// A file has one number for all mechanisms. Without it, each keeps its own.
		counts = slices.Compact(counts)
		if len(counts) == 1 && counts[0] > admin.MinSCRAMIterations {
			put(user, "iterations", newValue(strconv.Itoa(int(counts[0]))))
		}
		key := newName(name)
		if strings.ContainsAny(name, ":=") {
			key.Style = yaml.DoubleQuotedStyle
		}
		users.Content = append(users.Content, key, user)
	}
	return users
}

// formatACLs joins the ACLs that differ only in their operation.
func formatACLs(entries []acl.Entry) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	var previous acl.Entry
	var operations *yaml.Node
	for _, e := range slices.SortedFunc(slices.Values(entries), compareACLs) {
		previous.Operation = e.Operation
		if operations == nil || e != previous {
			operations = newNames(nil)
			list.Content = append(list.Content, formatACL(e, operations))
		}
		operations.Content = append(operations.Content, newName(nameOperation(e)))
		previous = e
	}
	return list
}

func formatACL(e acl.Entry, operations *yaml.Node) *yaml.Node {
	item := newMapping()
	put(item, "principal", newName(e.Principal))
	if e.ResourceType == kmsg.ACLResourceTypeCluster {
		put(item, nameResource(e), newValue("true"))
	} else {
		put(item, nameResource(e), newName(e.ResourceName))
	}
	if e.Host != acl.Wildcard {
		put(item, "host", newName(e.Host))
	}
	put(item, namePermission(e), operations)
	return item
}

func nameResource(e acl.Entry) string {
	name := "unknown"
	for key, kind := range resourceKeys {
		if kind == e.ResourceType {
			name = key
		}
	}
	if e.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		name += prefixSuffix
	}
	return name
}

func nameOperation(e acl.Entry) string {
	return strings.ReplaceAll(strings.ToLower(admin.ACLName(admin.ACLOperations, int(e.Operation))), "_", "-")
}

func namePermission(e acl.Entry) string {
	return strings.ToLower(admin.ACLName(admin.ACLPermissionTypes, int(e.Permission)))
}

func formatQuotas(quotas map[string]Quota) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, entity := range sortKeys(quotas) {
		q, item := quotas[entity], newMapping()
		for _, k := range entityKeys {
			if name, has := q.Entity[k.kind]; has {
				put(item, k.key, newName(name))
			}
		}
		for _, key := range sortKeys(q.Limits) {
			put(item, key, newValue(formatLimit(key, q.Limits[key])))
		}
		list.Content = append(list.Content, item)
	}
	return list
}

func formatLimit(key string, limit float64) string { return addUnit(key, formatDecimal(limit)) }

var (
	plainName    = lazy.Regexp(`^[A-Za-z_][\w.:=-]*$`)
	reservedWord = lazy.Regexp(`(?i)^(y|n|yes|no|on|off|true|false|null)$`)
	plainValue   = lazy.Regexp(`^(true|false|0|0\.\d+|-?[1-9][\w.]*)$`)
)

// newName quotes all that any version of YAML could read as something other than text.
func newName(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if !plainName().MatchString(text) || reservedWord().MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func newValue(text string) *yaml.Node {
	if plainValue().MatchString(text) {
		return &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	}
	return newName(text)
}

func newNames(names []string) *yaml.Node {
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, name := range names {
		list.Content = append(list.Content, newName(name))
	}
	return list
}

func newMapping() *yaml.Node { return &yaml.Node{Kind: yaml.MappingNode} }

func put(mapping *yaml.Node, key string, value *yaml.Node) {
	mapping.Content = append(mapping.Content, newName(key), value)
}

// putSection leaves out an empty section.
func putSection(mapping *yaml.Node, key string, section *yaml.Node) {
	if len(section.Content) > 0 {
		put(mapping, key, section)
	}
}
