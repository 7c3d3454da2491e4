package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/acl"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// Describe returns the ACL in one line.
func (b Binding) Describe() string {
	text := fmt.Sprintf("%s %s %s on %s", b.PermissionType, b.Principal, b.Operation, b.DescribeResource())
	if b.Host != acl.Wildcard {
		text += " from " + b.Host
	}
	return text
}

// DescribeResource returns words such as "topics starting with shop".
func (b Binding) DescribeResource() string {
	kind := strings.ToLower(strings.ReplaceAll(b.ResourceType, "_", " "))
	switch {
	case b.ResourceType == "CLUSTER":
		return "the cluster"
	case b.PatternType == "PREFIXED":
		return kind + "s starting with " + b.Name
	}
	return kind + " " + b.Name
}

// ToEntries calls Entry for each ACL.
func ToEntries(all []Binding) (entries []acl.Entry) {
	for _, b := range all {
		entries = append(entries, b.Entry())
	}
	return entries
}

// ParsePrincipal takes a name without a type for a user's.
func ParsePrincipal(text string) (principal.Principal, error) {
	who, isTyped := principal.Parse(text)
	if !isTyped {
		who = principal.User(text)
	}
	switch {
	case strings.TrimSpace(who.Name) == "":
		return who, cli.Misusef("the principal's name is empty")
	case !isTyped && strings.Contains(text, ",") && !strings.Contains(text, "="): // a certificate's name has both
		return who, cli.Misusef("give one principal at a time; if %q is one name, put User: before it", text)
	}
	return who, nil
}

// NormalizeHost spells an address in the way that all brokers match.
func NormalizeHost(host string) string {
	if addr, ok := acl.ParseHost(host); ok {
		return acl.FormatHost(addr)
	}
	return host
}

// CheckACL refuses an ACL that brokers would store although it cannot do what it seems to.
// See LikelyACLMistakes for the texts.
func CheckACL(b Binding, askForPrefix, askForEach string) error {
	if mistakes := LikelyACLMistakes(b.Entry(), askForPrefix, askForEach); len(mistakes) > 0 {
		return cli.Misuse(mistakes[0])
	}
	return nil
}

// ReadRangeSupport reports whether some of the ACLs have CIDR ranges, and the cluster lets those match.
func ReadRangeSupport(ctx context.Context, c *client.Client, all []Binding) (bool, error) {
	if !HasRange(all) {
		return false, nil
	}
	resp, err := client.Send[*kmsg.ApiVersionsResponse](ctx, c, "describeFeatures", client.VersionsRequest())
	if err != nil {
		return false, err
	}
	var features image.Features
	for _, f := range resp.FinalizedFeatures {
		if f.Name == image.FeatureMetadata {
			features.Metadata = f.MaxVersionLevel
		}
	}
	return features.CIDRHosts(), nil
}

// HasRange reports whether the host of an ACL is a CIDR range.
func HasRange(all []Binding) bool {
	return slices.ContainsFunc(all, func(b Binding) bool { return acl.IsRange(b.Host) })
}

// ACLPlan adds and deletes ACLs.
type ACLPlan struct {
	Missing []Binding // those to add that do not exist yet
	Remove  []Binding
	Risks   []Risk
	Hints   []string

	add []Binding // all are sent, because a listing may not show a recent deletion yet
}

// ErrNoACL means that an ACL to delete does not exist. It could act as a filter that selects others.
var ErrNoACL = errors.New("the ACL no longer exists")

// PlanACLs compares a change with the cluster's ACLs. Those to add have one principal, and have passed CheckACL.
func PlanACLs(ctx context.Context, c *client.Client, j Judge, add, remove []Binding) (*ACLPlan, error) {
	current, err := AllACLs(ctx, c)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(remove, func(b Binding) bool { return !slices.Contains(current, b) }) {
		return nil, ErrNoACL
	}
	matchRanges, err := ReadRangeSupport(ctx, c, add)
	if err != nil {
		return nil, err
	}
	if HasRange(add) && !matchRanges {
		return nil, cli.Misusef("a CIDR range matches no client below metadata.version 4.4-IV1; give single addresses")
	}
	return newACLPlan(j, current, add, remove), nil
}

func newACLPlan(j Judge, current, add, remove []Binding) *ACLPlan {
	p := &ACLPlan{add: add, Remove: remove}
	p.Missing = slices.DeleteFunc(slices.Clone(add), func(b Binding) bool { return slices.Contains(current, b) })
	p.Risks = j.JudgeACLs(ToEntries(current), ToEntries(p.Missing), ToEntries(remove)).List()
	if len(add) > 0 {
		p.Hints = ACLMistakes(add[0].Entry(), "")
	}
	if lacksGroup(add, current) {
		p.Hints = append(p.Hints, "to read as a member of a group, the principal also needs READ on that group")
	}
	return p
}

// lacksGroup reports whether a principal gets to read topics, but has no ACL on any group.
func lacksGroup(wanted, current []Binding) bool {
	reads := func(b Binding) bool { return b.Operation == "READ" && b.PermissionType == "ALLOW" }
	isOnGroup := func(b Binding) bool { return b.ResourceType == "GROUP" && b.Principal == wanted[0].Principal }
	return slices.ContainsFunc(wanted, reads) && !slices.ContainsFunc(slices.Concat(wanted, current), isOnGroup)
}

// Apply makes the change, unless other changes have added to its risks.
func (p *ACLPlan) Apply(ctx context.Context, c *client.Client, j Judge) error {
	if err := p.check(ctx, c, j); err != nil {
		return err
	}
	return p.send(ctx, c)
}

func (p *ACLPlan) check(ctx context.Context, c *client.Client, j Judge) error {
	now, err := PlanACLs(ctx, c, j, p.add, p.Remove)
	if err != nil {
		return err
	}
	for _, risk := range now.Risks { // their texts may differ, because they can quote an error
		if !slices.ContainsFunc(p.Risks, func(known Risk) bool { return known.Kind == risk.Kind }) {
			return fmt.Errorf("other ACLs have %w. %s", ErrStalePlan, risk.Text)
		}
	}
	return nil
}

// send adds before it deletes, so that an edit never leaves the resource without the ACL.
func (p *ACLPlan) send(ctx context.Context, c *client.Client) error {
	if len(p.add) > 0 {
		refusals, err := CreateACLs(ctx, c, ToEntries(p.add))
		for i, refusal := range refusals {
			if refusal != nil {
				err = errors.Join(err, fmt.Errorf("%s was not added: %w", p.add[i].Describe(), refusal))
			}
		}
		if err != nil {
			return err
		}
	}
	if len(p.Remove) == 0 {
		return nil
	}
	var filters []acl.Filter
	for _, e := range ToEntries(p.Remove) {
		filters = append(filters, ExactACL(e))
	}
	err := DeleteACLs(ctx, c, filters...)
	if err != nil && len(p.add) > 0 {
		return stopHalfway(err, "the new ACL was added, but the old one was not deleted")
	}
	return err
}
