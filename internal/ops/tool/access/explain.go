package access

import (
	"context"
	"net/netip"
	"slices"

	"weir/internal/common/config"
	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// exitDenied lets a script tell a denial from a failure to ask.
const exitDenied = 2

// Explain prints which ACLs allow or deny each operation to a member of OAuth groups. It fails if any is denied.
func Explain(ctx context.Context, s *short.Session, sel Selection, groups []string) error {
	who, err := sel.parseSubject(groups)
	if err != nil {
		return err
	}
	requests, err := sel.pairOperations()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(requests, func(b admin.Binding) bool { return b.Operation == "ALL" }) {
		return cli.Misusef("no request has the operation all; name the operations, as in read,write")
	}
	all, err := readACLs(ctx, s)
	if err != nil {
		return err
	}
	matchRanges, err := admin.ReadRangeSupport(ctx, s.Client, all)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{
		"operation", "resource", "name", "allowed", "reason", "acls", "overridden", "possible",
	}}
	entries := admin.ToEntries(all)
	var decisions []acl.Decision
	for _, b := range requests {
		e := b.Entry()
		request := admin.ACLRequest{Who: who, Operation: e.Operation, Type: e.ResourceType, Name: b.Name}
		x := admin.ExplainACLs(entries, request, matchRanges)
		decisions = append(decisions, x.Decision)
		table.Add(b.Operation, b.ResourceType, b.Name, x.Decision == acl.Allowed, x.Decision.String(),
			formatACLs(s, x.Deciding), formatACLs(s, x.Overridden), formatACLs(s, x.Possible))
		if s.Output == "" {
			printExplanation(s, b, x)
		}
	}
	if err := s.PrintData(table); err != nil {
		return err
	}
	if who.Principal.Groups != nil {
		s.Hint("groups count only for OAuth logins at Weir brokers with %s", config.KeyGroupsClaim)
	}
	if slices.Contains(decisions, acl.DeniedNoACL) {
		s.Hint("with allow.everyone.if.no.acl.found=true, a resource without ACLs is open to everyone")
	}
	if slices.ContainsFunc(decisions, func(d acl.Decision) bool { return d != acl.Allowed }) {
		s.Hint("a principal in super.users is allowed anyway; clients cannot read that setting")
		return cli.Exit(exitDenied)
	}
	return nil
}

func (sel Selection) parseSubject(groups []string) (who acl.Subject, err error) {
	who.Principal, err = admin.ParsePrincipal(sel.Principal)
	if err != nil {
		return who, err
	}
	switch who.Principal.Type {
	case principal.UserType:
	case principal.GroupType: // a member who has no ACLs of their own
		groups = append(slices.Clone(groups), who.Principal.Name)
		who.Principal = principal.User(acl.Wildcard)
	default:
		return who, cli.Misusef("a principal with a colon begins with User: or Group:, unlike %q", sel.Principal)
	}
	if len(sel.Hosts) > 0 {
		who.Host, err = netip.ParseAddr(sel.Hosts[0])
		if err != nil || len(sel.Hosts) > 1 {
			return who, cli.Misusef("--host takes one IP address: the client's, as the brokers see it")
		}
	}
	who.Principal.Groups, err = principal.NewGroups(groups)
	return who, cli.Wrap("--member-of: ", err)
}

// formatACLs returns a cell with objects for a document, and with sentences for a table.
func formatACLs(s *short.Session, entries []acl.Entry) any {
	var bindings []admin.Binding
	var texts []string
	for _, e := range entries {
		bindings = append(bindings, toBinding(e))
		texts = append(texts, toBinding(e).Describe())
	}
	if s.IsData() {
		return short.Objects(tabulateACLs(bindings))
	}
	return texts
}

func toBinding(e acl.Entry) admin.Binding {
	return admin.Binding{
		Name: e.ResourceName, Principal: e.Principal, Host: e.Host,
		ResourceType:   admin.ACLName(admin.ACLResourceTypes, int(e.ResourceType)),
		PatternType:    admin.ACLName(admin.ACLPatternTypes, int(e.Pattern)),
		Operation:      admin.ACLName(admin.ACLOperations, int(e.Operation)),
		PermissionType: admin.ACLName(admin.ACLPermissionTypes, int(e.Permission)),
	}
}

func printExplanation(s *short.Session, request admin.Binding, x admin.ACLExplanation) {
	verdict := "allowed"
	if x.Decision != acl.Allowed {
		verdict = "denied: " + x.Decision.String()
	}
	s.Printf("%s on %s is %s\n", request.Operation, request.DescribeResource(), verdict)
	for _, e := range x.Deciding {
		s.Printf("  by       %s\n", toBinding(e).Describe())
	}
	for _, e := range x.Overridden {
		s.Printf("  despite  %s\n", toBinding(e).Describe())
	}
	for _, e := range x.Possible {
		s.Printf("  unless   %s applies; add --host or --member-of\n", toBinding(e).Describe())
	}
}
