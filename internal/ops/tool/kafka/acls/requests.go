package acls

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/base/textfile"
	"weir/internal/common/security/acl"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// aclsPerRequest stays below the controller's limit of 10,000 records.
const aclsPerRequest = 5000

// list shows the rules for resources, all without any; once for each --principal.
func list(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, resources []resource) error {
	if resources == nil {
		resources = []resource{{kind: kmsg.ACLResourceTypeAny, pattern: kmsg.ACLResourcePatternTypeAny}}
	}
	matches, err := admin.CallEach(resources, func(r resource) ([]resourceACL, error) { return matching(ctx, c, r) })
	if err != nil {
		return err
	}
	found := slices.Concat(matches...)
	who := trimmed(g, "principal")
	if g.Output != "" {
		t := cli.Table{Columns: []string{"resourceType", "name", "patternType", "principal", "host", "operation", "permissionType"}}
		for _, r := range found {
			for _, a := range r.entries {
				if who == nil || slices.Contains(who, a.principal) {
					t.Add(admin.ACLName(admin.ACLResourceTypes, int(r.kind)), r.name, admin.ACLName(admin.ACLPatternTypes, int(r.pattern)),
						a.principal, a.host, operationName(a.operation), admin.ACLName(admin.ACLPermissionTypes, int(a.permissionType)))
				}
			}
		}
		return e.Show(g.Output, t)
	}
	if who == nil {
		for _, r := range found {
			tell(e, r)
		}
		return nil
	}
	for _, one := range who {
		e.Printf("ACLs for principal `%s`\n", one)
		for _, r := range found {
			r.entries = slices.DeleteFunc(slices.Clone(r.entries), func(a entry) bool { return a.principal != one })
			if len(r.entries) > 0 {
				tell(e, r)
			}
		}
	}
	return nil
}

func tell(e *cli.Env, r resourceACL) {
	e.Printf("Current ACLs for resource `%s`:\n", r.resource)
	for _, a := range r.entries {
		e.Printf("\t%s\n", a)
	}
	e.Println()
}

// matching asks for the rules that a filter matches.
func matching(ctx context.Context, c *client.Client, r resource) ([]resourceACL, error) {
	resources, err := admin.DescribeACLs(ctx, c, r.kind, r.name, r.pattern)
	if err != nil {
		return nil, err
	}
	var out []resourceACL
	for _, found := range resources {
		one := resourceACL{resource: resource{found.ResourceType, found.ResourceName, found.ResourcePatternType}}
		for _, a := range found.ACLs {
			one.entries = append(one.entries, entry{a.Principal, a.Host, a.Operation, a.PermissionType})
		}
		out = append(out, one)
	}
	return out, nil
}

// add adds the rules that there are not yet.
func add(ctx context.Context, e *cli.Env, c *client.Client, rules []resourceACL) error {
	read := func(r resourceACL) ([]resourceACL, error) { return matching(ctx, c, r.resource) }
	matches, err := admin.CallEach(rules, read)
	if err != nil {
		return err
	}
	var creations []acl.Entry
	var added []entry
	for i, r := range rules {
		var missing []entry
		for _, a := range r.entries {
			if there := matches[i]; len(there) > 0 && slices.Contains(there[0].entries, a) {
				e.Noticef("Acl (pattern=%s, entry=%s) already exists.\n", r.resource, a)
				continue
			}
			missing, creations = append(missing, a), append(creations, r.with(a))
		}
		if missing != nil {
			e.Noticef("Adding ACLs for resource `%s`: \n %s\n", r.resource, lines(missing))
			added = append(added, missing...)
		}
	}
	for batch := range slices.Chunk(creations, aclsPerRequest) {
		refusals, err := admin.CreateACLs(ctx, c, batch)
		if err != nil {
			return err
		}
		for i, err := range refusals {
			if err != nil {
				return fmt.Errorf("%s: %w", added[i], err)
			}
		}
		added = added[len(batch):]
	}
	return nil
}

func lines(entries []entry) escape.Lines {
	var b strings.Builder
	for _, a := range entries {
		b.WriteString(escape.Sprintf("\t%s\n", a))
	}
	return escape.Lines(b.String())
}

// remove asks before it deletes, unless it is told not to.
func remove(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, rules []resourceACL) error {
	if g.Has("force") { // one filter can match up to the controller's limit, so each resource has its own request
		return admin.RunEach(rules, func(r resourceACL) error { return drop(ctx, c, r) })
	}
	answers := textfile.NewScanner(e.Stdin)
	for _, r := range rules {
		question := escape.Sprintf("Are you sure you want to delete all ACLs for resource filter `%s`? (y/n)", r.resource)
		if r.entries != nil {
			question = escape.Sprintf("Are you sure you want to remove ACLs: \n %s from resource filter `%s`? (y/n)", lines(r.entries), r.resource)
		}
		e.Noticef("%s\n", escape.Lines(question))
		yes, err := confirmed(ctx, answers)
		if err != nil {
			return err
		}
		if !yes {
			continue
		}
		if err := drop(ctx, c, r); err != nil {
			return err
		}
	}
	return nil
}

// confirmed reads the answer to a question. A read cannot be interrupted, so it is left behind when the context ends.
func confirmed(ctx context.Context, answers *bufio.Scanner) (bool, error) {
	scanned := make(chan bool, 1)
	go func() { scanned <- answers.Scan() }()
	select {
	case <-ctx.Done():
		return false, ctx.Err()
	case ok := <-scanned:
		if !ok {
			return false, errors.New("no confirmation was given; --force skips the prompt")
		}
		return strings.EqualFold(strings.TrimSpace(answers.Text()), "y"), nil
	}
}

func drop(ctx context.Context, c *client.Client, r resourceACL) error {
	if r.entries == nil {
		return admin.DeleteACLs(ctx, c, acl.Filter{
			ResourceType: r.kind, ResourceName: &r.name, Pattern: r.pattern, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
		})
	}
	var filters []acl.Filter
	for _, a := range r.entries {
		filters = append(filters, admin.ExactACL(r.with(a)))
	}
	return admin.DeleteACLs(ctx, c, filters...)
}
