// Package access is weir user, weir acl and weir quota.
package access

import (
	"slices"
	"strings"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Selection is what a line of weir acl names.
type Selection struct {
	Principal  string
	Operations []string        // as typed: lists with commas, in any case
	Resources  []admin.Binding // with only a type, a pattern type and a name
	Hosts      []string
}

// roles map a word to the operation that it needs on each type of resource. READ and WRITE include DESCRIBE.
var roles = map[string]map[string]string{
	"CONSUME": {"TOPIC": "READ", "GROUP": "READ"},
	"PRODUCE": {"TOPIC": "WRITE", "TRANSACTIONAL_ID": "WRITE"},
}

// parseOperations returns the protocol's names of the operations, and the roles.
func (sel Selection) parseOperations() ([]string, error) {
	known := slices.Concat([]string{"CONSUME", "PRODUCE"}, admin.ACLOperations[2:]) // without UNKNOWN and ANY
	squeeze := strings.NewReplacer("-", "", "_", "", " ", "").Replace
	var names []string
	for _, list := range sel.Operations {
		for word := range strings.SplitSeq(list, ",") {
			isMeant := func(name string) bool { return strings.EqualFold(squeeze(name), squeeze(word)) }
			i := slices.IndexFunc(known, isMeant)
			if i < 0 {
				return nil, cli.Misusef("%.40q is not an operation; choose from %s", word, spell(known...))
			}
			names = append(names, known[i])
		}
	}
	return names, nil
}

// spell returns names of the protocol as a user types them.
func spell(names ...string) string {
	return strings.ToLower(strings.ReplaceAll(strings.Join(names, ", "), "_", "-"))
}

// resolveOperation returns what an operation or a role means for a resource, or "" if it does not apply.
func resolveOperation(name string, resource admin.Binding) string {
	if name == "ALL" || slices.Contains(admin.ACLOperationsOf[resource.Entry().ResourceType], name) {
		return name
	}
	return roles[name][resource.ResourceType]
}

// pairOperations returns each resource with each operation that applies to it. It fails if either is left over.
func (sel Selection) pairOperations() ([]admin.Binding, error) {
	names, err := sel.parseOperations()
	if err != nil {
		return nil, err
	}
	if len(sel.Resources) == 0 {
		return nil, cli.Misusef("name a resource, for example with --topic, --group or --cluster")
	}
	var pairs []admin.Binding
	used := map[string]bool{}
	for _, b := range sel.Resources {
		if !slices.ContainsFunc(names, func(name string) bool { return resolveOperation(name, b) != "" }) {
			return nil, cli.Misusef("%s does not apply to %s; choose from %s",
				spell(names...), b.DescribeResource(), spell(admin.ACLOperationsOf[b.Entry().ResourceType]...))
		}
		for _, name := range names {
			b.Operation = resolveOperation(name, b)
			if b.Operation == "" {
				continue
			}
			used[name] = true
			if !slices.Contains(pairs, b) {
				pairs = append(pairs, b)
			}
		}
	}
	for _, name := range names {
		if !used[name] {
			return nil, cli.Misusef("%s applies to none of these resources", spell(name))
		}
	}
	return pairs, nil
}

func normalizeHosts(hosts []string) []string {
	var out []string
	for _, host := range hosts {
		out = append(out, admin.NormalizeHost(host))
	}
	return short.Unique(out)
}

// buildACLs returns the ACLs to add.
func (sel Selection) buildACLs(permission string) ([]admin.Binding, error) {
	who, err := admin.ParsePrincipal(sel.Principal)
	if err != nil {
		return nil, err
	}
	pairs, err := sel.pairOperations()
	if err != nil {
		return nil, err
	}
	if hasType(pairs, "CLUSTER") && len(sel.Resources) > 1 {
		return nil, cli.Misusef("give --cluster a command of its own, so that it gets no operation by accident")
	}
	hosts := normalizeHosts(sel.Hosts)
	if len(hosts) == 0 {
		hosts = []string{acl.Wildcard}
	}
	var all []admin.Binding
	for _, b := range pairs {
		for _, host := range hosts {
			b.PermissionType, b.Principal, b.Host = permission, who.String(), host
			askForPrefix := "use --" + spell(b.ResourceType) + "-prefix"
			if err := admin.CheckACL(b, askForPrefix, "repeat the flag for each name"); err != nil {
				return nil, err
			}
			all = append(all, b)
		}
	}
	return all, nil
}

// selectExact returns a principal's ACLs that have the given patterns, operations and hosts, where any are given.
func (sel Selection) selectExact(all []admin.Binding) ([]admin.Binding, error) {
	who, err := admin.ParsePrincipal(sel.Principal)
	if err != nil {
		return nil, err
	}
	names, err := sel.parseOperations()
	if err != nil {
		return nil, err
	}
	hosts := normalizeHosts(sel.Hosts)
	var selected []admin.Binding
	for _, b := range all {
		pattern := admin.Binding{ResourceType: b.ResourceType, PatternType: b.PatternType, Name: b.Name}
		isOperation := func(name string) bool { return name == b.Operation || resolveOperation(name, b) == b.Operation }
		if b.Principal == who.String() &&
			(len(sel.Resources) == 0 || slices.Contains(sel.Resources, pattern)) &&
			(len(hosts) == 0 || slices.Contains(hosts, admin.NormalizeHost(b.Host))) &&
			(len(names) == 0 || slices.ContainsFunc(names, isOperation)) {
			selected = append(selected, b)
		}
	}
	return selected, nil
}

// findUnmatched names the resources, operations and hosts that none of the selected ACLs has.
func (sel Selection) findUnmatched(selected []admin.Binding) []string {
	var unmatched []string
	try := func(name string, part Selection) {
		part.Principal = sel.Principal
		if found, err := part.selectExact(selected); err != nil || len(found) == 0 {
			unmatched = append(unmatched, name)
		}
	}
	for _, r := range sel.Resources {
		try(r.DescribeResource(), Selection{Resources: []admin.Binding{r}})
	}
	for _, list := range sel.Operations {
		for word := range strings.SplitSeq(list, ",") {
			try(word, Selection{Operations: []string{word}})
		}
	}
	for _, host := range sel.Hosts {
		try("host "+host, Selection{Hosts: []string{host}})
	}
	return unmatched
}

func hasType(all []admin.Binding, resourceType string) bool {
	return slices.ContainsFunc(all, func(b admin.Binding) bool { return b.ResourceType == resourceType })
}
