package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Listed is a group in a list.
type Listed struct {
	ID, Type, Protocol, State string
}

// IsEmpty reports whether the group is listed as having no members.
func (l Listed) IsEmpty() bool { return l.State == "Empty" }

// Find looks for a group in a list that is in the order of the ids.
func Find(listed []Listed, id string) (Listed, bool) {
	i, ok := slices.BinarySearchFunc(listed, id, func(l Listed, id string) int { return cmp.Compare(l.ID, id) })
	if !ok {
		return Listed{}, false
	}
	return listed[i], true
}

// ListIDs returns the ids of groups.
func ListIDs(listed []Listed) []string {
	ids := make([]string, len(listed))
	for i, l := range listed {
		ids[i] = l.ID
	}
	return ids
}

// Filter says which groups are wanted; an empty list is for all. Types and states are taken in upper and lower case.
type Filter struct {
	Types, Protocols, States []string
}

// List lists groups by name. Brokers before 3.8 name no types: their groups are classic.
// With an error, there may be more.
func List(ctx context.Context, c *client.Client, f Filter) ([]Listed, error) {
	read := ListAvailable
	if f.selectsOnlyRunning() {
		read = ListRunning
	}
	all, err := read(ctx, c)
	return slices.DeleteFunc(all, f.excludes), err
}

// ListAvailable returns the groups of the brokers that respond, and an error if a coordinator may be missing.
func ListAvailable(ctx context.Context, c *client.Client) ([]Listed, error) { return list(ctx, c, nil) }

// ListRunning is ListAvailable for the groups with members. Brokers before 2.6 cannot filter, and return all groups.
func ListRunning(ctx context.Context, c *client.Client) ([]Listed, error) {
	return list(ctx, c, runningStates)
}

var runningStates = []string{
	"PreparingRebalance", "CompletingRebalance", "Stable", "Assigning", "Reconciling",
	"NotReady", "not_ready", // Apache Kafka's filter knows only the second spelling
}

func (f Filter) selectsOnlyRunning() bool {
	for _, state := range f.States {
		if !slices.ContainsFunc(runningStates, func(running string) bool { return strings.EqualFold(running, state) }) {
			return false
		}
	}
	return len(f.States) > 0
}

func list(ctx context.Context, c *client.Client, states []string) ([]Listed, error) {
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter = states
	var all []Listed
	var refusal error
	err := eachShard(ctx, c, "listGroups", req, func(resp *kmsg.ListGroupsResponse) {
		refusal = cmp.Or(refusal, client.Refused(resp.ErrorCode, nil))
		all = slices.Grow(all, len(resp.Groups))
		for _, g := range resp.Groups {
			all = append(all, Listed{ID: g.Group, Type: cmp.Or(g.GroupType, "classic"), Protocol: g.ProtocolType, State: g.GroupState})
		}
	})
	slices.SortFunc(all, func(a, b Listed) int { return cmp.Compare(a.ID, b.ID) })
	// While a coordinator moves, two brokers may list a group.
	return slices.CompactFunc(all, func(a, b Listed) bool { return a.ID == b.ID }), cmp.Or(err, refusal)
}

func (f Filter) excludes(l Listed) bool {
	wanted := func(list []string, value string) bool {
		return len(list) == 0 || slices.ContainsFunc(list, func(w string) bool { return strings.EqualFold(w, value) })
	}
	return !wanted(f.Types, l.Type) || !wanted(f.Protocols, l.Protocol) || !wanted(f.States, l.State)
}

// Title writes a type of groups as listings do: "Classic".
func Title(kind string) string {
	if kind == "" {
		return ""
	}
	return strings.ToUpper(kind[:1]) + strings.ToLower(kind[1:])
}
