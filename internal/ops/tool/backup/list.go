package backup

import (
	"context"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/base/vfs"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/backupcli"
	"weir/internal/ops/tool/internal/short"
)

// ReadOptions are the flags of list and verify.
type ReadOptions struct {
	Place  backupcli.Place
	Choice backupcli.Choice // the zero value stands for all points
	FS     vfs.FS
	Output cli.Format
	// Show names the details of a point to list in place of its topics, or is empty.
	Show string
}

// List prints all points, or the content of one.
func List(ctx context.Context, e *cli.Env, o ReadOptions) error {
	r, err := backupcli.Open(ctx, e, o.FS, o.Place)
	if err != nil {
		return err
	}
	s := &short.Session{Env: e, Output: o.Output}
	if o.Show != "" {
		return showDetails(ctx, s, r, o)
	}
	if o.Choice != (backupcli.Choice{}) {
		p, err := backupcli.ReadPoint(ctx, r, o.Choice, time.Now())
		if err != nil {
			return err
		}
		return showPoint(s, p)
	}
	listed, err := r.List(ctx)
	if err != nil {
		return err
	}
	table := cli.Table{Columns: []string{"point", "time", "topics", "partitions", "size", "state"}}
	for _, l := range listed {
		if l.Damage != nil {
			table.Add(l.Number, nil, nil, nil, nil, "damaged")
			continue
		}
		table.Add(l.Number, backupcli.FormatTime(l.Time), l.TopicCount, l.PartitionCount, formatSize(s, l.Bytes),
			describeState(l.Summary))
	}
	if len(listed) == 0 {
		s.Reportf("%s has no point. If it should, give the URL that weir backup had as --to.", r)
		return s.PrintData(table)
	}
	return s.Print(table)
}

func showDetails(ctx context.Context, s *short.Session, r *backup.Repository, o ReadOptions) error {
	list, err := chooseDetails(o.Show)
	if err != nil {
		return err
	}
	p, err := backupcli.ReadPoint(ctx, r, o.Choice, time.Now())
	if err != nil {
		return err
	}
	s.Reportf("Point %d at %s is %s.", p.Number, backupcli.FormatTime(p.Time), describeState(p.Summary))
	if err := s.Print(list(p)); err != nil {
		return err
	}
	reportGaps(s, p)
	return nil
}

func formatSize(s *short.Session, bytes int64) any {
	if s.IsData() {
		return bytes
	}
	return cli.Size(bytes)
}

func describeState(p backup.Summary) string {
	if p.Incomplete {
		return "incomplete"
	}
	return "complete"
}

func showPoint(s *short.Session, p *backup.Point) error {
	topics := cli.Table{Columns: []string{"topic", "id", "partitions", "replicas", "size"}}
	for _, t := range p.Topics {
		topics.Add(t.Name, t.ID.String(), len(t.Logs), t.Replicas, formatSize(s, t.CountBytes()))
	}
	at := backupcli.FormatTime(p.Time)
	if s.IsData() {
		table := cli.Table{Columns: []string{
			"point", "time", "clusterId", "state", "topics",
			"groups", "settings", "acls", "quotas", "credentials", "omissions", "faults",
			"offsetList", "settingList", "aclList",
		}}
		table.Add(p.Number, at, p.ClusterID, describeState(p.Summary), short.Objects(topics), len(p.Groups),
			len(p.Settings), len(p.ACLs), len(p.Quotas), len(p.Users), short.List(p.Omissions), short.List(p.Faults),
			short.Objects(listOffsets(p)), short.Objects(listSettings(p)), short.Objects(listACLs(p)))
		return s.Print(table)
	}
	s.Reportf("Point %d of cluster %s at %s is %s.", p.Number, p.ClusterID, at, describeState(p.Summary))
	if err := s.Print(topics); err != nil {
		return err
	}
	s.Reportf("It also has %s, %s, %s, %s and %s.", cli.Count(len(p.Groups), "group"),
		cli.Count(len(p.Settings), "setting"), cli.Count(len(p.ACLs), "ACL"),
		cli.Count(len(p.Quotas), "quota"), cli.Count(len(p.Users), "SCRAM credential"))
	s.Reportf("To list them, add --show offsets, --show settings or --show acls.")
	reportGaps(s, p)
	return nil
}

func reportGaps(s *short.Session, p *backup.Point) {
	for _, omission := range p.Omissions {
		s.Reportf("%s", omission)
	}
	for _, fault := range p.Faults {
		s.Reportf("Fault: %s", fault)
	}
}
