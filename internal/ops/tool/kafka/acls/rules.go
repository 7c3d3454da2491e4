package acls

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// entry says of somebody, from somewhere, that he may or may not do something.
type entry struct {
	principal, host string
	operation       kmsg.ACLOperation
	permissionType  kmsg.ACLPermissionType
}

func (a entry) String() string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)",
		a.principal, a.host, admin.ACLName(admin.ACLOperations, int(a.operation)), admin.ACLName(admin.ACLPermissionTypes, int(a.permissionType)))
}

// resourceACL is a resource with what holds for it. Without entries it stands for all of them, when they are removed.
type resourceACL struct {
	resource
	entries []entry
}

// with returns the ACL that an entry makes for the resource.
func (r resource) with(a entry) acl.Entry {
	return acl.Entry{
		ResourceType: r.kind, ResourceName: r.name, Pattern: r.pattern,
		Principal: a.principal, Host: a.host, Operation: a.operation, Permission: a.permissionType,
	}
}

// wanted are the rules that --add or --remove mean.
func wanted(g *cli.Given, resources []resource) ([]resourceACL, error) {
	if len(resources) == 0 {
		return nil, cli.Misuse("You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>")
	}
	if g.Has("add") && !g.Has("allow-principal") && !g.Has("deny-principal") {
		return nil, cli.Misuse("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
	}
	var asked []kmsg.ACLOperation
	for _, text := range g.Values("operation") {
		asked = append(asked, operation(text))
	}
	if asked == nil {
		asked = []kmsg.ACLOperation{kmsg.ACLOperationAll}
	}
	var out []resourceACL
	for _, r := range resources {
		these := asked
		if g.Has("producer") || g.Has("consumer") {
			if these = needed(g, r.kind); these == nil {
				continue
			}
		} else if err := possible(r, these); err != nil {
			return nil, err
		}
		entries, err := entries(g, these)
		if err != nil {
			return nil, err
		}
		out = append(out, resourceACL{r, entries})
	}
	return out, nil
}

// needed is what producers and consumers do with a kind of resource.
func needed(g *cli.Given, kind kmsg.ACLResourceType) []kmsg.ACLOperation {
	var out []kmsg.ACLOperation
	if g.Has("producer") {
		switch kind {
		case kmsg.ACLResourceTypeTopic:
			out = append(out, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe, kmsg.ACLOperationCreate)
		case kmsg.ACLResourceTypeTransactionalId:
			out = append(out, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe)
		case kmsg.ACLResourceTypeCluster:
			if g.Has("idempotent") {
				out = append(out, kmsg.ACLOperationIdempotentWrite)
			}
		}
	}
	if g.Has("consumer") {
		switch kind {
		case kmsg.ACLResourceTypeTopic:
			out = append(out, kmsg.ACLOperationRead, kmsg.ACLOperationDescribe)
		case kmsg.ACLResourceTypeGroup:
			out = append(out, kmsg.ACLOperationRead)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// possible refuses operations that nobody can do with a resource.
func possible(r resource, operations []kmsg.ACLOperation) error {
	for _, o := range operations {
		if o != kmsg.ACLOperationAll && !slices.Contains(admin.ACLOperationsOf[r.kind], operationName(o)) {
			return cli.Misusef("ResourceType %s only supports operations [%s]", admin.ACLName(admin.ACLResourceTypes, int(r.kind)), strings.Join(append(slices.Clone(admin.ACLOperationsOf[r.kind]), "ALL"), ", "))
		}
	}
	return nil
}

// entries combines principals, hosts and operations.
func entries(g *cli.Given, operations []kmsg.ACLOperation) ([]entry, error) {
	var out []entry
	for _, side := range []struct {
		permissionType  kmsg.ACLPermissionType
		principal, host string
	}{{kmsg.ACLPermissionTypeAllow, "allow-principal", "allow-host"}, {kmsg.ACLPermissionTypeDeny, "deny-principal", "deny-host"}} {
		if g.Has(side.host) && !g.Has(side.principal) {
			return nil, cli.Misusef("--%s goes with --%s", side.host, side.principal)
		}
		hosts := trimmed(g, side.host)
		if hosts == nil {
			hosts = []string{"*"}
		}
		for _, who := range trimmed(g, side.principal) {
			if err := principal(who); err != nil {
				return nil, err
			}
			for _, host := range hosts {
				for _, o := range operations {
					out = append(out, entry{who, host, o, side.permissionType})
				}
			}
		}
	}
	return out, nil
}

func principal(text string) error {
	if kind, who, ok := strings.Cut(text, ":"); !ok || kind == "" || who == "" {
		return fmt.Errorf("expected a string in format principalType:principalName but got %s", text)
	}
	return nil
}

// trimmed are the values of a flag without blanks around them: with one, a rule would match nothing.
func trimmed(g *cli.Given, flag string) []string {
	var out []string
	for _, v := range g.Values(flag) {
		out = append(out, strings.TrimSpace(v))
	}
	return out
}
