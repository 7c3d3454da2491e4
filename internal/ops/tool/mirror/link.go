package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

func (s *session) create(ctx context.Context) error {
	if s.view.State.Link(s.o.Name) != nil {
		return withHint(fmt.Errorf("link %s exists already", s.o.Name), "--describe shows it, and --alter changes it")
	}
	link := mirror.Link{Name: s.o.Name, Counter: 1, Groups: ".*"}
	if err := s.applyFlags(&link); err != nil {
		return err
	}
	if err := s.storeLink(ctx, link); err != nil {
		return err
	}
	if err := s.removeIfLacksSchemas(ctx); err != nil {
		return err
	}
	s.Reportf("Created link %s from %s.", link.Name, link.Bootstrap)
	return s.reportStart(ctx)
}

func (s *session) alter(ctx context.Context) error {
	old, err := s.link()
	if err != nil {
		return err
	}
	link := old.Next()
	if err := s.applyFlags(&link); err != nil {
		return err
	}
	if err := s.checkLogin(ctx, link); err != nil {
		return err
	}
	if s.o.Topics != nil {
		link.Closed = false
	}
	if err := s.writeLink(ctx, link); err != nil {
		return err
	}
	s.Reportf("Changed link %s.", link.Name)
	if link.Paused || link.Closed {
		return nil // the brokers may have no reason to contact the source
	}
	if err := s.awaitContact(ctx, link); err != nil {
		return withHint(fmt.Errorf("the change is stored, but %w", err), "nothing is copied until another --alter corrects it; "+s.contactAdvice())
	}
	return s.reportStart(ctx)
}

// checkLogin keeps invalid settings and rejected credentials from replacing the stored ones, which nobody can read back. Any other
// failure is left to the brokers, because this machine may lack their route to the source, or their files.
func (s *session) checkLogin(ctx context.Context, link mirror.Link) error {
	if s.o.SourceConfig == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	c, err := client.Connect(client.Options{Bootstrap: link.Bootstrap, Config: *s.o.SourceConfig, Name: s.ClientID()})
	if err != nil && isSelfContained(link.Source.Properties()) {
		return withHint(cli.Wrap("--source-command-config: ", err), "nothing was changed")
	}
	if err == nil {
		defer c.Close()
		_, err = client.Send[*kmsg.MetadataResponse](ctx, c, "metadata", client.BrokersRequest())
	}
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return withHint(fmt.Errorf("the source rejects the new credentials: %w", err), "nothing was changed; correct --source-command-config")
	}
	if err != nil {
		s.Reportf("The new settings could not be tested from this machine, so the brokers will try them.")
	}
	return nil
}

// isSelfContained reports whether client properties need nothing that only the brokers' machines may have.
func isSelfContained(properties map[string]string) bool {
	mechanism := strings.ToUpper(strings.TrimSpace(cmp.Or(properties["sasl.mechanism"], "GSSAPI")))
	external := properties["sasl.jaas.config"] != "" && mechanism == "GSSAPI" || mechanism == "OAUTHBEARER"
	return !external && properties["ssl.keystore.location"] == "" && properties["ssl.truststore.location"] == ""
}

// applyFlags changes a link as the command line says.
func (s *session) applyFlags(link *mirror.Link) error {
	for field, flag := range map[*string]*string{
		&link.Topics: s.o.Topics, &link.ExcludeTopics: s.o.ExcludeTopics,
		&link.Groups: s.o.Groups, &link.ExcludeGroups: s.o.ExcludeGroups, &link.ACLs: s.o.ACLs,
	} {
		if flag != nil {
			*field = client.QuoteNames(Alternatives(*flag))
		}
	}
	if s.o.Throttle != nil {
		link.BytesPerSecond = *s.o.Throttle
	}
	if err := compile(link); err != nil || s.o.Source == nil && s.o.SourceConfig == nil {
		return err
	}
	var err error
	if link.Source, err = s.loadSource(*cmp.Or(s.o.Source, &link.Bootstrap)); err == nil {
		link.Bootstrap = strings.Join(link.Source.Bootstrap(), ",")
	}
	return err
}

// loadSource puts the contents of key stores into the properties, because the brokers do not have this machine's files.
func (s *session) loadSource(bootstrap string) (mirror.Source, error) {
	addresses, err := client.Addresses(bootstrap)
	if err != nil {
		return mirror.Source{}, cli.Wrap("--source-bootstrap-server: ", err)
	}
	properties, err := client.Load(*cmp.Or(s.o.SourceConfig, new("")), nil)
	if err == nil {
		properties.HintUnknown(s.Env)
		properties, err = properties.Inline()
	}
	if err != nil {
		return mirror.Source{}, cli.Wrap("--source-command-config: ", err)
	}
	return newSource(addresses, properties)
}

// newSource names the truststore if that takes most of the room.
func newSource(addresses []string, properties client.Properties) (mirror.Source, error) {
	source, err := mirror.NewSource(addresses, properties)
	if size := len(properties["ssl.truststore.certificates"]); err != nil && size > mirror.MaxValueBytes/2 {
		return source, withHint(fmt.Errorf("%w; the truststore takes %d bytes", err, size),
			"use a truststore with only the source's authority, or none to trust the authorities of the brokers' machines")
	}
	return source, err
}

// storeLink stores a link and waits until the brokers have used it. It removes a new one that does not work, so that the corrected
// command can be run.
func (s *session) storeLink(ctx context.Context, link mirror.Link) error {
	for _, b := range s.view.Brokers {
		if b.Err != nil {
			return fmt.Errorf("it is not known whether broker %d can mirror: %w", b.ID, b.Err)
		}
	}
	if unable := s.view.Unable(); unable != nil {
		return withHint(fmt.Errorf("these brokers cannot mirror, and would let producers write to the copies: %s", cli.Join(unable, ", ")),
			"upgrade them to this release of Weir first")
	}
	if err := s.writeLink(ctx, link); err != nil {
		return err
	}
	err := s.awaitContact(ctx, link)
	if err == nil || link.Counter > 1 {
		return err
	}
	ctx = context.WithoutCancel(ctx) // also after Ctrl-C
	if kept := s.reader.Write(ctx, mirror.DeleteLink(link.Name)); kept != nil {
		return withHint(err, "the link remains; --describe shows it, and --alter corrects it")
	}
	return withHint(err, "no link was created; "+s.contactAdvice())
}

// writeLink stores a link. The retry after a lost response is refused as stale, so it then checks whether this link is stored.
func (s *session) writeLink(ctx context.Context, link mirror.Link) error {
	sentBefore := s.Client.ChangesSent()
	err := s.reader.Write(ctx, link.Edits())
	if !errors.Is(err, kerr.InvalidUpdateVersion) || s.Client.ChangesSent() == sentBefore+1 || s.read(ctx) != nil {
		return err
	}
	if stored := s.view.State.Link(link.Name); stored != nil && stored.Counter >= link.Counter &&
		(link.Source == mirror.Source{} || stored.Bootstrap == strings.Join(link.Source.Bootstrap(), ",")) {
		// The cluster sets these.
		link.Counter, link.Bootstrap, link.SourceClusterID, link.FirstProducerID = stored.Counter, stored.Bootstrap, stored.SourceClusterID, stored.FirstProducerID
		if *link.Edits()[0].Value == *stored.Edits()[0].Value {
			return nil
		}
	}
	return err
}

// awaitContact waits for the link's first round.
func (s *session) awaitContact(ctx context.Context, link mirror.Link) error {
	s.Status("waiting for the brokers to reach the source …")
	defer s.Status("")
	var status mirror.LinkStatus
	err := s.await(ctx, func() bool {
		status = s.view.Links[link.Name]
		stored := s.view.State.Link(link.Name)
		return stored != nil && stored.Counter >= link.Counter && status.Counter >= link.Counter &&
			(status.Problem.Cause != "" || status.Topics.AgeMs >= 0 || status.Topics.Problem.Cause != "")
	})
	switch {
	case err != nil:
		return fmt.Errorf("no broker has reported a contact with %s: %w", link.Bootstrap, err)
	case status.Problem.Cause != "":
		return errors.New(survey.Explain(status.Problem))
	}
	return nil
}

// reportStart waits until the leaders have tried to fetch, and fails if something that the link selects is not copied.
func (s *session) reportStart(ctx context.Context) error {
	var topics []survey.Topic
	var status mirror.LinkStatus
	s.Status("waiting for the first fetches …")
	err := s.await(ctx, func() bool {
		topics, status = s.view.Mirrors(s.o.Name), s.view.Links[s.o.Name]
		created := len(topics)+len(status.Conflicts)+len(status.Denied) >= status.Matched
		return len(status.Conflicts)+len(status.Denied) > 0 || status.Topics.Problem.Cause != "" ||
			created && !slices.ContainsFunc(topics, s.isStarting)
	})
	s.Status("")
	link, missing := s.link()
	if missing != nil {
		return missing
	}
	sum, lag := survey.Summarize(topics...), "not known yet"
	if records, _ := s.view.KnownLag(topics...); records >= 0 {
		lag = cli.Count(records, "record")
	}
	s.Reportf("It mirrors %s with %s; the lag is %s.", cli.Count(countActive(topics), "topic"),
		cli.Count(sum.Partitions, "partition"), lag)
	if status.Matched == 0 && status.Topics.Problem.Cause == "" {
		s.Errorf("The selection %s matches no topic that the link may describe on the source. Later ones will be mirrored.",
			cli.Quote(selection(link.Topics, link.ExcludeTopics)))
	}
	s.printNotes(survey.Omissions(status), selectionNotes(link, topics), s.missingNotes(link))
	problems := slices.Concat(s.view.Problems(link), partitionProblems(topics))
	s.warnOfFirst(problems)
	if advice := s.emptyLinkAdvice(link, status); advice != "" {
		s.Hint("%s", advice)
	}
	if err != nil || len(problems) > 0 {
		return withHint(errors.New("the link is stored, but it does not copy all that it selects"), "it keeps trying; --describe shows its state")
	}
	return nil
}

func (s *session) isStarting(t survey.Topic) bool {
	return s.view.State.Copies(t.Mirror) && (t.Name == "" || slices.ContainsFunc(t.Partitions, func(p survey.Partition) bool {
		problem, _ := p.Problem()
		return p.Status == nil || p.Status.ContactAgeMs < 0 && problem.Cause == ""
	}))
}

func countActive(topics []survey.Topic) (n int) {
	for _, t := range topics {
		if !t.Mirror.Writable() {
			n++
		}
	}
	return n
}

func partitionProblems(topics []survey.Topic) (lines []string) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			if trouble := p.Trouble(); trouble != "" {
				lines = append(lines, fmt.Sprintf("%s-%d: %s", t, p.ID, trouble))
			}
		}
	}
	return lines
}

func (s *session) delete(ctx context.Context) error {
	link, err := s.link()
	if err != nil {
		return err
	}
	topics := s.view.Mirrors(link.Name)
	if n := countActive(topics); n > 0 {
		return withHint(fmt.Errorf("link %s still mirrors %s", link.Name, cli.Count(n, "topic")),
			"to keep them, --promote or --failover first; otherwise --pause the link and delete them")
	}
	s.Reportf("Link %s from %s will be deleted with its credentials. No topic is deleted.", link.Name, link.Bootstrap)
	if slices.ContainsFunc(topics, func(t survey.Topic) bool { return t.Mirror.How == mirror.Failover }) {
		s.Reportf("If its failover was a rehearsal, keep it: --rejoin needs the link.")
	}
	if s.announcePreview("delete it") {
		return nil
	}
	if err := s.reader.Write(ctx, mirror.DeleteLink(link.Name)); err != nil {
		return err
	}
	s.Reportf("Deleted link %s.", link.Name)
	return s.await(ctx, func() bool { return s.view.State.Link(link.Name) == nil })
}
