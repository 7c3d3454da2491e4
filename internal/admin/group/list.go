package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
)

// Listed is a group in a list.
type Listed struct {
	ID, Type, Protocol, State string
}

// Filter says which groups are wanted; an empty list is for all. Types and states are taken in upper and lower case.
type Filter struct {
	Types, Protocols, States []string
}

// List lists groups by name. Brokers before 3.8 name no types: their groups are classic.
func List(ctx context.Context, c *client.Client, f Filter) ([]Listed, error) {
	resp, err := client.Send[*kmsg.ListGroupsResponse](ctx, c, "listGroups", kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return nil, err
	}
	return f.apply(resp.Groups), nil
}

// ListAvailable returns the groups of the brokers that respond, and an error if any does not.
func ListAvailable(ctx context.Context, c *client.Client) ([]Listed, error) {
	var all []kmsg.ListGroupsResponseGroup
	var refusal error
	err := eachShard(ctx, c, "listGroups", kmsg.NewPtrListGroupsRequest(), func(resp *kmsg.ListGroupsResponse) {
		all, refusal = append(all, resp.Groups...), cmp.Or(refusal, client.Refused(resp.ErrorCode, nil))
	})
	// While a coordinator moves, two brokers may list a group.
	return slices.CompactFunc(Filter{}.apply(all), func(a, b Listed) bool { return a.ID == b.ID }), cmp.Or(err, refusal)
}

func (f Filter) apply(groups []kmsg.ListGroupsResponseGroup) []Listed {
	wanted := func(list []string, value string) bool {
		return len(list) == 0 || slices.ContainsFunc(list, func(w string) bool { return strings.EqualFold(w, value) })
	}
	var out []Listed
	for _, g := range groups {
		l := Listed{ID: g.Group, Type: g.GroupType, Protocol: g.ProtocolType, State: g.GroupState}
		if l.Type == "" {
			l.Type = "classic"
		}
		if wanted(f.Types, l.Type) && wanted(f.Protocols, l.Protocol) && wanted(f.States, l.State) {
			out = append(out, l)
		}
	}
	slices.SortFunc(out, func(a, b Listed) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Title writes a type of groups as listings do: "Classic".
func Title(kind string) string {
	if kind == "" {
		return ""
	}
	return strings.ToUpper(kind[:1]) + strings.ToLower(kind[1:])
}
