package usage

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli/amount"
)

// Role is what a user does with a topic.
type Role string

// The roles.
const (
	Writer Role = "writer"
	Reader Role = "reader"
)

// User is a client of a topic, or a group of which no client is known.
type User struct {
	Role   Role
	Client *traffic.User // nil for a group alone
	// Groups are those in which a member with the client's id reads the topic.
	Groups []string
}

// ListUsers returns the writers, the readers, and then the remaining groups.
func (t *Topic) ListUsers() (users []User) {
	for _, u := range t.Use.Writes.Users {
		users = append(users, User{Role: Writer, Client: &u})
	}
	isJoined := map[string]bool{}
	for _, u := range t.Use.Reads.Users {
		reader := User{Role: Reader, Client: &u}
		for _, g := range t.Groups {
			if slices.ContainsFunc(t.ListMembers(g), func(m group.Member) bool { return mayBe(u, m) }) {
				reader.Groups = append(reader.Groups, g.ID)
				isJoined[g.ID] = true
			}
		}
		users = append(users, reader)
	}
	for _, g := range t.Groups {
		if !isJoined[g.ID] {
			users = append(users, User{Role: Reader, Groups: []string{g.ID}})
		}
	}
	return users
}

// mayBe reports whether a reader can be a member. Groups name no users, and clients share ids, so it must be fetching.
func mayBe(u traffic.User, m group.Member) bool {
	const pause = 3 * traffic.Period
	return !u.ManyIDs && traffic.SanitizeName(m.Client) == u.ID && u.Last.AgeMs < pause.Milliseconds()
}

// ListMembers returns the members of a group that are assigned a partition of the topic.
func (t *Topic) ListMembers(g *group.Status) (members []group.Member) {
	for _, m := range g.Members {
		if slices.ContainsFunc(m.Assigned, func(p client.Partition) bool { return p.Topic == t.Name }) {
			members = append(members, m)
		}
	}
	return members
}

// Watched returns for how long no use by a client can have gone unnoticed.
func (t *Topic) Watched() time.Duration { return time.Duration(t.Use.WatchedMs) * time.Millisecond }

// DescribeAge returns how long ago a use was, such as "3 days ago".
func (t *Topic) DescribeAge(last traffic.Last) string {
	// The wall clock includes the time for which the brokers were down.
	ageMs := max(last.AgeMs, t.ReadAt.UnixMilli()-last.WallMs)
	return amount.Roughly(float64(ageMs)/1000) + " ago"
}

// DescribeLast says when the topic was last written or read.
func (t *Topic) DescribeLast(activity traffic.Activity) string {
	// A broker begins to watch a new topic within this time.
	const listingMs = 60_000
	switch {
	case activity.Last == nil && t.UseErr != nil:
		return "not measured"
	case activity.Last == nil && t.Use.WatchedMs == 0:
		return "none seen, but watching has only begun"
	case activity.Last == nil:
		return "none in " + amount.Roughly(t.Watched().Seconds()) + " of watching"
	case t.UseErr != nil || activity.Last.AgeMs > t.Use.WatchedMs+listingMs:
		return t.DescribeAge(*activity.Last) + ", or later"
	}
	return t.DescribeAge(*activity.Last)
}

// DescribeNewestRecord says what the logs show of the last write.
func (t *Topic) DescribeNewestRecord() string {
	switch {
	case t.NewestRecord.IsZero() && t.LogErr != nil:
		return "unknown"
	case t.NewestRecord.IsZero():
		return "none"
	case t.LogErr != nil:
		return amount.DescribeTime(t.NewestRecord, t.ReadAt) + ", or later"
	}
	return amount.DescribeTime(t.NewestRecord, t.ReadAt)
}

// ListGaps returns a clause for each part of the evidence that is missing.
func (t *Topic) ListGaps() []string {
	gaps := t.listErrors()
	writes, reads := t.Use.Writes, t.Use.Reads
	switch {
	case !writes.Omitted && !reads.Omitted:
	case len(writes.Users)+len(reads.Users) == 0:
		gaps = append(gaps, "the clients' names need DESCRIBE and DESCRIBE_CONFIGS on the cluster, "+
			"or have been forgotten")
	default:
		gaps = append(gaps, "there have been more clients than the brokers keep names for")
	}
	return gaps
}

func (t *Topic) listErrors() (clauses []string) {
	if t.UseErr != nil {
		clauses = append(clauses, t.UseErr.Error())
	}
	if t.LogErr != nil {
		clauses = append(clauses, fmt.Sprintf("the newest record is unknown: %v", t.LogErr))
	}
	if t.GroupsErr != nil {
		clauses = append(clauses, fmt.Sprintf("not all groups could be checked: %v", t.GroupsErr))
	}
	return clauses
}
