package acls

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/base/escape"
	"weir/internal/base/textfile"
	"weir/internal/cli"
)

// list shows the rules for resources, all without any; once for each --principal.
func list(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, resources []resource) error {
	if resources == nil {
		resources = []resource{{kind: kmsg.ACLResourceTypeAny, pattern: kmsg.ACLResourcePatternTypeAny}}
	}
	var found []resourceACL
	for _, r := range resources {
		more, err := matching(ctx, c, r)
		if err != nil {
			return err
		}
		found = append(found, more...)
	}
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
	for _, r := range rules {
		there, err := matching(ctx, c, r.resource)
		if err != nil {
			return err
		}
		req := kmsg.NewPtrCreateACLsRequest()
		var missing []entry
		for _, a := range r.entries {
			if len(there) > 0 && slices.Contains(there[0].entries, a) {
				e.Noticef("Acl (pattern=%s, entry=%s) already exists.\n", r.resource, a)
				continue
			}
			missing = append(missing, a)
			one := kmsg.NewCreateACLsRequestCreation()
			one.ResourceType, one.ResourceName, one.ResourcePatternType = r.kind, r.name, r.pattern
			one.Principal, one.Host, one.Operation, one.PermissionType = a.principal, a.host, a.operation, a.permissionType
			req.Creations = append(req.Creations, one)
		}
		if missing == nil {
			continue
		}
		e.Noticef("Adding ACLs for resource `%s`: \n %s\n", r.resource, lines(missing))
		resp, err := client.Ask[*kmsg.CreateACLsResponse](ctx, c, "createAcls", req)
		if err != nil {
			return err
		}
		if len(resp.Results) != len(missing) {
			return fmt.Errorf("the response has %d results for %d ACLs", len(resp.Results), len(missing))
		}
		for i, one := range resp.Results {
			if err := client.Refused(one.ErrorCode, one.ErrorMessage); err != nil {
				return fmt.Errorf("%s: %w", missing[i], err)
			}
		}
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
	answers := textfile.NewScanner(e.Stdin)
	for _, r := range rules {
		question := escape.Sprintf("Are you sure you want to delete all ACLs for resource filter `%s`? (y/n)", r.resource)
		if r.entries != nil {
			question = escape.Sprintf("Are you sure you want to remove ACLs: \n %s from resource filter `%s`? (y/n)", lines(r.entries), r.resource)
		}
		if !g.Has("force") {
			e.Noticef("%s\n", escape.Lines(question))
			yes, err := confirmed(ctx, answers)
			if err != nil {
				return err
			}
			if !yes {
				continue
			}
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
	req := kmsg.NewPtrDeleteACLsRequest()
	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourceName, filter.ResourcePatternType = r.kind, kmsg.StringPtr(r.name), r.pattern
	filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	if r.entries == nil {
		req.Filters = append(req.Filters, filter)
	}
	for _, a := range r.entries {
		one := filter
		one.Principal, one.Host, one.Operation, one.PermissionType = kmsg.StringPtr(a.principal), kmsg.StringPtr(a.host), a.operation, a.permissionType
		req.Filters = append(req.Filters, one)
	}
	resp, err := client.Ask[*kmsg.DeleteACLsResponse](ctx, c, "deleteAcls", req)
	if err != nil {
		return err
	}
	for _, one := range resp.Results {
		if err := client.Refused(one.ErrorCode, one.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}
