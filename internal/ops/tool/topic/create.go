package topic

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// New describes topics to create.
type New struct {
	Partitions  int32 // -1 for the brokers' default
	Replicas    int16 // -1 for the brokers' default
	Settings    []string
	IfNotExists bool
}

// Create creates topics. It creates none unless the controller would accept all.
func Create(ctx context.Context, s *short.Session, names []string, n New) error {
	edits, err := setting.ParseEdits(n.Settings)
	if err != nil {
		return err
	}
	request := kmsg.CreateTopicsRequestTopic{NumPartitions: n.Partitions, ReplicationFactor: n.Replicas}
	for _, edit := range edits {
		config := kmsg.CreateTopicsRequestTopicConfig{Name: edit.Key, Value: edit.Value}
		request.Configs = append(request.Configs, config)
	}
	for _, name := range names {
		if strings.Contains(name, "=") {
			return cli.Misusef("a topic's name has no equals sign; write settings as -c KEY=VALUE")
		}
	}
	names = short.Unique(names)
	plans, refused, err := topic.PlanCreations(ctx, s.Client, request, names)
	if err != nil {
		return err
	}
	r := creationReport{Session: s, New: n, isSingle: len(names) == 1, rows: map[string][]any{}}
	for _, refusal := range refused {
		r.addFailure(refusal)
	}
	if len(r.failures) > 0 {
		if len(plans) > 0 {
			s.Errorf("Nothing was created.")
		}
		return r.print(names)
	}
	if err := confirmCreations(ctx, s, plans); err != nil {
		return err
	}
	if s.DryRun {
		for _, plan := range plans {
			r.addTopic(plan)
		}
		if err := r.print(names); err != nil {
			return err
		}
		return s.EndDryRun()
	}
	results := topic.RunCreations(ctx, s.Client, plans)
	awaitPartitions(ctx, s, listChanged(results), 0)
	for i, result := range results {
		if result.Err != nil {
			r.rows[result.Topic] = []any{result.Topic, nil, nil, nil} // after a timeout, it may have been created
			r.addFailure(result)
		} else {
			s.MarkDone(result.Topic)
			r.addTopic(plans[i])
		}
	}
	return r.print(names)
}

// confirmCreations shows what the topics' previews have in common only once.
func confirmCreations(ctx context.Context, s *short.Session, plans []*topic.Creation) error {
	var all admin.Preview
	for _, plan := range plans {
		all.Merge(plan.Preview)
	}
	s.ShowPreview(all)
	switch {
	case s.DryRun:
		return nil
	case len(all.Risks) == 0 || s.Yes:
		return nil
	}
	what := "topic " + plans[0].Name
	if len(plans) > 1 {
		what = cli.Count(len(plans), "topic")
	}
	if err := s.Confirm(ctx, "create %s", what); err != nil {
		return err
	}
	// The question may have been open for a long time, and the topics differ only in their names.
	return plans[0].Recheck(ctx, s.Client)
}

// creationReport collects what has become of each name.
type creationReport struct {
	*short.Session
	New
	isSingle bool
	rows     map[string][]any
	failures []error
}

func (r *creationReport) addFailure(result admin.TopicResult) {
	switch {
	case r.IfNotExists && errors.Is(result.Err, kerr.TopicAlreadyExists):
		r.rows[result.Topic] = []any{result.Topic, nil, nil, false}
		r.MarkDone(result.Topic)
		r.Reportf("Topic %s exists already, and was left as it is.", result.Topic)
	case r.isSingle:
		r.failures = append(r.failures, result.Err)
	default:
		r.failures = append(r.failures, cli.Wrap("creating topic "+result.Topic+": ", result.Err))
	}
}

func (r *creationReport) addTopic(plan *topic.Creation) {
	verb := "Created"
	if r.DryRun {
		verb = "Would create"
	}
	r.rows[plan.Name] = []any{plan.Name, short.Number(plan.Partitions), short.Number(int32(plan.Replicas)), !r.DryRun}
	if plan.Partitions < 0 || plan.Replicas < 0 {
		r.Reportf("%s topic %s.", verb, plan.Name)
		return
	}
	r.Reportf("%s topic %s with %s and %s.",
		verb, plan.Name, cli.Count(plan.Partitions, "partition"), cli.Count(plan.Replicas, "replica"))
}

// print prints the rows in the order of the names, and returns the failures.
func (r *creationReport) print(names []string) error {
	table := cli.Table{Columns: []string{"topic", "partitions", "replicas", "created"}}
	for _, name := range names {
		if row := r.rows[name]; row != nil {
			table.Add(row...)
		}
	}
	return short.Failures(r.PrintData(table), errors.Join(r.failures...))
}

func listChanged(results []admin.TopicResult) (names []string) {
	for _, result := range results {
		if result.Err == nil {
			names = append(names, result.Topic)
		}
	}
	return names
}
