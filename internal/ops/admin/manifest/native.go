package manifest

import (
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
)

// resourceKeys are the keys for an ACL's resource. Each also exists with prefixSuffix.
var resourceKeys = map[string]kmsg.ACLResourceType{
	"topic": kmsg.ACLResourceTypeTopic, "group": kmsg.ACLResourceTypeGroup, "cluster": kmsg.ACLResourceTypeCluster,
	"transactionalId": kmsg.ACLResourceTypeTransactionalId, "delegationToken": kmsg.ACLResourceTypeDelegationToken,
	"tokenOwner": kmsg.ACLResourceTypeUser,
}

const prefixSuffix = "Prefix"

// entityKeys are the keys for a quota's entity, with the protocol's types.
var entityKeys = []struct{ key, kind string }{{"user", "user"}, {"clientId", "client-id"}, {"ip", "ip"}}

func (p *parser) readNative(entries []entry) {
	p.hasDocument = true
	holdsAnchors := func(e entry) bool { return strings.HasPrefix(e.key.Value, "x-") }
	entries = slices.DeleteFunc(entries, holdsAnchors)
	f := p.checkKeys(entries, []string{
		"topics", "protectedPrefixes", "users", "acls", "quotas", "schemas", defaultsKey,
	})
	p.readSubjects(f)
	for _, e := range p.readEntries(f["topics"]) {
		p.addTopic(e.key, e.key.Value, p.readFields(e.value, "partitions", "replicas", "protected", "config"))
	}
	for _, n := range listItems(f["protectedPrefixes"]) {
		prefix := p.readName(n, "a prefix")
		if prefix != "" && config.InvalidTopicName(prefix) != "" {
			p.failf(n, "%.80q is not the beginning of a topic's name; patterns are not supported", prefix)
		}
		p.spec.Prefixes[prefix] = p.locate(n)
	}
	for _, e := range p.readEntries(f["users"]) {
		p.readUser(e)
	}
	for _, n := range listItems(f["acls"]) {
		p.readACL(n)
	}
	for _, n := range listItems(f["quotas"]) {
		p.readQuota(n)
	}
}

func (p *parser) addTopic(n *yaml.Node, name string, f fields) {
	if config.InvalidTopicName(name) != "" {
		p.failf(n, "%.80q is not a topic's name, which has up to 249 ASCII letters, digits, '.', '_' and '-'", name)
	}
	if first, exists := p.spec.Topics[name]; exists {
		p.failf(n, "topic %.80q is already declared at %s", name, first.At)
	}
	t := Topic{At: p.locate(n), Name: name, Config: map[string]Setting{}}
	t.Partitions = int32(p.readCount(f, "partitions", 1, math.MaxInt32))
	t.Replicas = int16(p.readCount(f, "replicas", 1, math.MaxInt16))
	if f["protected"] != nil {
		t.Protected = new(p.readBool(f["protected"], "protected"))
	}
	for _, e := range p.readEntries(f["config"]) {
		setting := Setting{At: p.locate(e.key)}
		if _, known := config.Lookup(config.ScopeTopic, e.key.Value); known && asksForDefault(e.value) {
			setting.Reset = true
		} else {
			setting.Value = p.readSetting(e)
		}
		t.Config[e.key.Value] = setting
	}
	p.spec.Topics[name] = t
}

func (p *parser) readUser(e entry) {
	if !isQuoted(e.key) && strings.ContainsAny(e.key.Value, ":= ") { // it may include a password
		p.failf(e.key, "a user's name has ':', '=' or a space; if that is intended, put it in quotes")
		return
	}
	f := p.readFields(e.value, "password", "mechanisms", "iterations")
	u := User{Name: p.readName(e.key, "a user's name")}
	u.Iterations = int32(p.readCount(f, "iterations", admin.MinSCRAMIterations, admin.MaxSCRAMIterations))
	for _, n := range listItems(f["mechanisms"]) {
		u.Mechanisms = append(u.Mechanisms, p.readChoice(n, "a mechanism", admin.SCRAMMechanisms...))
	}
	slices.Sort(u.Mechanisms)
	u.Mechanisms = slices.Compact(u.Mechanisms)
	if n := f["password"]; n != nil {
		hasOneKey := n.Kind == yaml.MappingNode && len(n.Content) == 2
		switch {
		case hasOneKey && n.Content[0].Value == "env":
			u.PasswordEnv = p.readName(resolve(n.Content[1]), "env")
		case hasOneKey && n.Content[0].Value == "file":
			u.PasswordFile = p.readName(resolve(n.Content[1]), "file")
		default:
			p.failf(n, "password takes {env: VARIABLE} or {file: PATH}, never the password itself")
		}
	}
	p.addUser(e.key, u)
}

func (p *parser) addUser(n *yaml.Node, u User) {
	if first, exists := p.spec.Users[u.Name]; exists {
		p.failf(n, "user %.80q is already declared at %s", u.Name, first.At)
	}
	u.At = p.locate(n)
	p.spec.Users[u.Name] = u
	p.spec.Accounts[u.Name] = u.At
	p.spec.Principals["User:"+u.Name] = true
}

func (p *parser) readACL(n *yaml.Node) {
	var resources []string
	for _, key := range sortKeys(resourceKeys) {
		resources = append(resources, key, key+prefixSuffix)
	}
	problems := len(p.problems)
	f := p.readFields(n, append([]string{"principal", "allow", "deny", "host"}, resources...)...)
	if len(p.problems) > problems || p.hasGivenUp() {
		return
	}
	resources = slices.DeleteFunc(resources, func(key string) bool { return f[key] == nil })
	if len(resources) != 1 {
		p.failf(n, "an ACL needs exactly one resource, such as topic, topicPrefix, group or cluster")
		return
	}
	e := p.readACLResource(resources[0], f[resources[0]])
	e.Principal, e.Host = p.requireName(n, f, "principal"), p.readHost(f)
	if e.Principal != "" && !strings.Contains(e.Principal, ":") {
		p.failf(f["principal"], "a principal needs its type; did you mean %.80q?", "User:"+e.Principal)
	}
	if f["allow"] == nil && f["deny"] == nil {
		p.failf(n, "an ACL needs allow or deny, with operations such as [read, describe]")
	}
	p.addACLs(n, e, "allow", f["allow"])
	p.addACLs(n, e, "deny", f["deny"])
}

func (p *parser) readACLResource(key string, n *yaml.Node) acl.Entry {
	kind, isPrefix := strings.CutSuffix(key, prefixSuffix)
	e := acl.Entry{ResourceType: resourceKeys[kind], Pattern: kmsg.ACLResourcePatternTypeLiteral}
	if isPrefix {
		e.Pattern = kmsg.ACLResourcePatternTypePrefixed
	}
	if e.ResourceType != kmsg.ACLResourceTypeCluster {
		e.ResourceName = p.readName(n, key)
		return e
	}
	p.readChoice(n, key, "true", "yes", acl.ClusterName)
	e.ResourceName = acl.ClusterName
	return e
}

func (p *parser) readHost(f fields) string {
	if f["host"] == nil {
		return acl.Wildcard
	}
	host := p.readName(f["host"], "host")
	if acl.IsRange(host) { // brokers refuse a bad one, and ACLs have no validate-only request
		if _, err := acl.ParseRange(host); err != nil {
			p.failf(f["host"], "host is not a valid range: %v", err)
		}
	}
	return host
}

// addACLs adds a copy of e for each operation.
func (p *parser) addACLs(n *yaml.Node, e acl.Entry, permission string, operations *yaml.Node) {
	if operations != nil && isNull(operations) {
		p.failf(operations, "%s has no operations; write [] if that is intended", permission)
	}
	p.spec.Principals[e.Principal] = true
	e.Permission = kmsg.ACLPermissionTypeDeny
	if permission == "allow" {
		e.Permission = kmsg.ACLPermissionTypeAllow
	}
	for _, item := range listItems(operations) {
		name := p.readChoice(item, "an operation", admin.ACLOperations[kmsg.ACLOperationAll:]...)
		e.Operation = kmsg.ACLOperation(slices.Index(admin.ACLOperations, name))
		p.spec.ACLs[e] = p.locate(n)
	}
}

func (p *parser) readQuota(n *yaml.Node) {
	limitKeys := slices.Concat(admin.ClientQuotaKeys, admin.IPQuotaKeys)
	problems := len(p.problems)
	f := p.readFields(n, append([]string{"user", "clientId", "ip"}, limitKeys...)...)
	if len(p.problems) > problems {
		return
	}
	q := Quota{Entity: Entity{}, Limits: map[string]float64{}}
	for _, k := range entityKeys {
		if f[k.key] != nil {
			q.Entity[k.kind] = p.readName(f[k.key], k.key)
		}
	}
	for _, key := range limitKeys {
		if f[key] != nil {
			p.addLimit(&q, f[key], key)
		}
	}
	if len(q.Entity) == 0 || len(q.Limits)+len(q.Resets) == 0 {
		p.failf(n, "a quota needs user, clientId or ip, and a limit such as producer_byte_rate")
	}
	p.addQuota(n, q)
}

func (p *parser) addLimit(q *Quota, n *yaml.Node, key string) {
	switch {
	case asksForDefault(n):
		q.Resets = append(q.Resets, key)
	case isNull(n):
		p.failf(n, "%s has no value"+resetAdvice, key)
	default:
		q.Limits[key] = p.readLimit(n, key)
	}
}

func (p *parser) readLimit(n *yaml.Node, key string) float64 {
	limit, ok := p.readDecimal(n, key)
	isWhole := strings.HasSuffix(key, "_byte_rate") || slices.Contains(admin.IPQuotaKeys, key)
	switch {
	case !ok:
	case limit <= 0:
		p.failf(n, "%s must be above 0", key)
	case isWhole && decimalNumber().MatchString(n.Value) && !wholeNumber().MatchString(n.Value):
		p.failf(n, "%s takes a whole number, not %.40q", key, n.Value)
	}
	return limit
}

func (p *parser) addQuota(n *yaml.Node, q Quota) {
	name := q.Entity.String()
	if first, exists := p.spec.Quotas[name]; exists {
		p.failf(n, "the quota of %s is already declared at %s", name, first.At)
	}
	q.At = p.locate(n)
	p.spec.Quotas[name] = q
}
