package topic

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Protect protects existing topics, and all present and future topics with one of the prefixes.
func Protect(ctx context.Context, s *short.Session, names, prefixes []string) error {
	wanted, err := parseProtections(names, prefixes)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		if _, err := short.FindTopics(ctx, s.Client, names...); err != nil {
			return err
		}
	}
	current, err := admin.ReadPolicy(ctx, s.Client)
	switch {
	case client.IsUnauthorized(err):
		s.Hint("without DESCRIBE_CONFIGS on the cluster, it is unknown whether all nodes enforce protections")
	case err != nil:
		return err
	case !current.Supported:
		return failUnsupported()
	default:
		warnOfNonEnforcing(s, current)
	}
	isOutside := func(topic string) bool { return len(policy.SelectCovering(wanted, topic)) == 0 }
	ending := slices.DeleteFunc(current.Exempt, isOutside)
	if err := s.PrintData(tabulateProtections(wanted)); err != nil {
		return err
	}
	if s.DryRun {
		return previewProtections(ctx, s, wanted, ending)
	}
	if err := s.ConfirmIfWarned(ctx, "protect the topics"); err != nil {
		return err
	}
	if err := admin.AddProtections(ctx, s.Client, wanted, ending); err != nil {
		return err
	}
	if len(ending) > 0 {
		s.Reportf("Ended the exemption of %s.", cli.Some(ending))
	}
	reportProtections(ctx, s, "Protected", wanted)
	if current.Supported {
		awaitProtections(ctx, s, wanted)
	}
	return nil
}

func previewProtections(ctx context.Context, s *short.Session, wanted []policy.Protection, ending []string) error {
	if len(ending) > 0 {
		s.Reportf("Would end the exemption of %s.", cli.Some(ending))
	}
	reportProtections(ctx, s, "Would protect", wanted)
	return s.EndDryRun()
}

// awaitProtections waits briefly until a broker shows the protections, so that the next command finds them.
func awaitProtections(ctx context.Context, s *short.Session, wanted []policy.Protection) {
	isCovered := func(topic string) bool { return len(policy.SelectCovering(wanted, topic)) > 0 }
	admin.Await(ctx, func() bool {
		current, err := admin.ReadPolicy(ctx, s.Client)
		isUnknown := func(p policy.Protection) bool { return !slices.Contains(current.Protections, p) }
		return err == nil && !slices.ContainsFunc(current.Exempt, isCovered) && !slices.ContainsFunc(wanted, isUnknown)
	})
}

func reportProtections(ctx context.Context, s *short.Session, verb string, wanted []policy.Protection) {
	listTopics := sync.OnceValues(func() ([]kmsg.MetadataResponseTopic, error) { return s.Client.AllTopics(ctx, true) })
	for _, p := range wanted {
		s.Reportf("%s %s.", verb, nameProtection(p))
		if !p.IsPrefix {
			continue
		}
		if topics, err := listTopics(); err != nil {
			s.Hint("the topics with this prefix could not be listed: %v", err)
		} else {
			reportCovered(s, topics, p.Name)
		}
	}
}

// reportCovered shows a misspelled prefix, which cannot be refused because it may be meant for future topics.
func reportCovered(s *short.Session, topics []kmsg.MetadataResponseTopic, prefix string) {
	var covered []string
	for _, t := range topics {
		switch name := *t.Topic; {
		case !strings.HasPrefix(name, prefix):
		case config.HoldsState(name):
			s.Errorf("Note: the internal topic %s needs no prefix; it is protected anyway.", name)
		default:
			covered = append(covered, name)
		}
	}
	if len(covered) == 0 {
		s.Errorf("Note: the prefix %q covers no topic that you can see. Check its spelling.", prefix)
		return
	}
	s.Reportf("It covers %s now: %s.", cli.Count(len(covered), "topic"), cli.Some(covered))
}

// ListProtections prints the protected names and prefixes, and the exempt topics.
func ListProtections(ctx context.Context, s *short.Session) error {
	current, err := admin.ReadPolicy(ctx, s.Client)
	if client.IsUnauthorized(err) {
		return cli.Failf("listing protections needs DESCRIBE_CONFIGS on the cluster")
	}
	if err != nil {
		return err
	}
	if !current.Supported {
		return failUnsupported()
	}
	warnOfNonEnforcing(s, current)
	return s.Print(tabulateProtections(current.Protections, current.Exempt...))
}

func failUnsupported() error {
	return cli.Failf("the brokers run Apache Kafka, which cannot protect topics")
}

func warnOfNonEnforcing(s *short.Session, p admin.Policy) {
	if len(p.NonEnforcing) > 0 {
		s.Warnf("these nodes run Apache Kafka, and ignore protections: %s", cli.Join(p.NonEnforcing, ", "))
	}
}

func parseProtections(names, prefixes []string) ([]policy.Protection, error) {
	var all []policy.Protection
	for _, name := range short.Unique(names) {
		all = append(all, policy.Protection{Name: name})
	}
	for _, prefix := range short.Unique(prefixes) {
		all = append(all, policy.Protection{Name: prefix, IsPrefix: true})
	}
	for _, p := range all {
		switch stem := strings.TrimSuffix(p.Name, "*"); {
		case config.InvalidTopicName(p.Name) == "":
		case p.Name == "":
			return nil, cli.Misusef("a name or prefix cannot be empty")
		case config.InvalidTopicName(stem) == "":
			return nil, cli.Misusef("patterns are not supported; did you mean --prefix %s?", stem)
		default:
			return nil, cli.Misusef("%.300q is not a topic's name or its beginning; "+
				"lists and patterns are not supported", p.Name)
		}
	}
	return all, nil
}

func nameProtection(p policy.Protection) string {
	if p.IsPrefix {
		return `the prefix "` + p.Name + `"`
	}
	return "topic " + p.Name
}

func tabulateProtections(protections []policy.Protection, exempt ...string) cli.Table {
	table := cli.Table{Columns: []string{"type", "name"}}
	for _, p := range protections {
		if p.IsPrefix {
			table.Add("prefix", p.Name)
		} else {
			table.Add("topic", p.Name)
		}
	}
	for _, topic := range exempt {
		table.Add("exempt", topic)
	}
	return table
}
