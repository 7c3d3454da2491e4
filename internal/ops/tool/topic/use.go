package topic

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/tool/internal/short"
)

// useTimeout is how long a silent broker holds up a command for which the use is only an addition.
const useTimeout = 3 * time.Second

// ListUnused prints the topics that nobody has used for a period. Those that it cannot judge go to standard error, so
// that no script takes them for unused.
func ListUnused(ctx context.Context, s *short.Session, internal bool, period time.Duration) error {
	topics, err := readTopics(ctx, s, internal)
	if err != nil {
		return err
	}
	verdicts := usage.Judge(ctx, s.Client, topics, period)
	if err := ctx.Err(); err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"topic", "partitions", "last write", "last read"}}
	if s.IsData() {
		table.Columns = []string{"topic", "partitions", "use"}
	}
	doubts := map[string][]string{}
	for _, v := range verdicts {
		switch {
		case v.IsUnused && s.IsData():
			table.Add(v.Name, len(v.Partitions), encodeUse(v.Topic))
		case v.IsUnused:
			table.Add(v.Name, len(v.Partitions), v.DescribeLast(v.Use.Writes), v.DescribeLast(v.Use.Reads))
		case v.Doubt != "":
			doubts[v.Doubt] = append(doubts[v.Doubt], v.Name)
		}
	}
	if err := s.Print(table); err != nil {
		return err
	}
	for _, doubt := range slices.Sorted(maps.Keys(doubts)) {
		s.Errorf("Cannot judge %s: %s.", strings.Join(doubts[doubt], ", "), strings.TrimSuffix(doubt, "."))
	}
	return nil
}

// startReadingUse reads in the background, so that its wait for a silent broker overlaps with others.
func startReadingUse(ctx context.Context, s *short.Session, topics []admin.Topic) <-chan []*usage.Topic {
	result := make(chan []*usage.Topic, 1)
	topics = slices.Clone(topics)
	for i := range topics { // locate updates the caller's partitions
		topics[i].Partitions = slices.Clone(topics[i].Partitions)
	}
	go func() {
		ctx, cancel := context.WithTimeout(ctx, useTimeout)
		defer cancel()
		result <- usage.Read(ctx, s.Client, topics, useTimeout)
	}()
	return result
}

func printUse(s *short.Session, t *usage.Topic) error {
	s.Printf("\nLast write:     %s\nLast read:      %s\nNewest record:  %s\n",
		t.DescribeLast(t.Use.Writes), t.DescribeLast(t.Use.Reads), t.DescribeNewestRecord())
	for _, gap := range t.ListGaps() {
		s.Printf("Incomplete:     %s\n", gap)
	}
	if err := printOffences(s, t.Use.Offences); err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"role", "client", "user", "group", "bytes/s", "last use"}}
	for _, u := range t.ListUsers() {
		groups := cmp.Or(cli.Some(u.Groups), "-")
		if c := u.Client; c != nil {
			rate := amount.FormatBytes(math.Round(c.BytesPerSecond))
			id, user := load.DescribeID(c.Client), load.DescribeUser(c.Client)
			table.Add(u.Role, id, user, groups, rate, t.DescribeAge(c.Last))
		} else {
			table.Add(u.Role, nil, nil, groups, nil, nil)
		}
	}
	if len(table.Rows) == 0 {
		return nil
	}
	s.Println()
	return s.Print(table)
}

// printOffences shows the records that lacked the topic's required schemas.
func printOffences(s *short.Session, o traffic.Offences) error {
	if o.Refused+o.Stored+o.Unchecked == 0 {
		return nil
	}
	s.Printf("Wrong schema:   %d refused, %d stored in a trial, %d unchecked\n", o.Refused, o.Stored, o.Unchecked)
	if len(o.Offenders) == 0 {
		return nil
	}
	s.Println()
	return s.Print(load.TabulateOffenders(o.Offenders, false))
}

// useData is a topic's use in JSON. What is unknown is null.
type useData struct {
	LastWrite      *time.Time    `json:"lastWrite"`
	LastRead       *time.Time    `json:"lastRead"`
	NewestRecord   *time.Time    `json:"newestRecord"`
	WatchedSeconds *float64      `json:"watchedSeconds"`
	Writers        []userData    `json:"writers"`
	Readers        []userData    `json:"readers"`
	Groups         []groupData   `json:"groups"`
	Incomplete     []string      `json:"incomplete"`
	Offences       *offencesData `json:"schemaOffences,omitempty"`
}

type offencesData struct {
	traffic.OffenceCounts
	Unchecked int64 `json:"unchecked"`
	Offenders any   `json:"offenders"`
}

type userData struct {
	ClientID       string     `json:"clientId"`
	User           string     `json:"user"`
	Groups         []string   `json:"groups,omitempty"`
	BytesPerSecond float64    `json:"bytesPerSecond"`
	LastUse        *time.Time `json:"lastUse"`
}

type groupData struct {
	Group   string `json:"group"`
	Members *int   `json:"members"` // that read the topic
}

func encodeUse(t *usage.Topic) useData {
	data := useData{
		LastWrite: encodeLast(t.Use.Writes.Last), LastRead: encodeLast(t.Use.Reads.Last),
		Writers: []userData{}, Readers: []userData{}, Groups: []groupData{}, Incomplete: short.List(t.ListGaps()),
	}
	if !t.NewestRecord.IsZero() && t.NewestRecord.UTC().Year() <= 9999 { // JSON has no later dates
		data.NewestRecord = new(t.NewestRecord.UTC())
	}
	if o := t.Use.Offences; o.Refused+o.Stored+o.Unchecked > 0 {
		offenders := short.Objects(load.TabulateOffenders(o.Offenders, true))
		data.Offences = &offencesData{o.OffenceCounts, o.Unchecked, offenders}
	}
	if t.UseErr == nil {
		data.WatchedSeconds = new(t.Watched().Seconds())
	}
	for _, u := range t.ListUsers() {
		if u.Client == nil {
			continue
		}
		user := userData{u.Client.ID, u.Client.User, u.Groups, u.Client.BytesPerSecond, encodeLast(&u.Client.Last)}
		if u.Role == usage.Writer {
			data.Writers = append(data.Writers, user)
		} else {
			data.Readers = append(data.Readers, user)
		}
	}
	for _, g := range t.Groups {
		row := groupData{Group: g.ID}
		if g.MembersErr == nil {
			row.Members = new(len(t.ListMembers(g)))
		}
		data.Groups = append(data.Groups, row)
	}
	return data
}

func encodeLast(last *traffic.Last) *time.Time {
	if last == nil {
		return nil
	}
	return new(time.UnixMilli(last.WallMs).UTC())
}
