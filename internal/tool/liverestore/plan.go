package liverestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/backup"
	"weir/internal/cli"
	"weir/internal/config"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
	"weir/internal/tool/internal/backupcli"
)

// target is a topic of the point as the cluster is to get it.
type target struct {
	name     string
	source   *backup.Topic
	replicas int
	configs  backupcli.Configs
}

// findCopy returns the cluster's topic if a restore of this point has created it for the target.
func (s *session) findCopy(t target) *survey.Topic {
	found := s.view.Topic(t.name)
	if found == nil || found.Mirror == nil {
		return nil
	}
	m := found.Mirror
	isSame := m.SourceID == t.source.ID && m.SourceClusterID == nameSource(s.point.Summary)
	if !isSame || (m.Link != s.link && !m.Writable()) {
		return nil
	}
	return found
}

// isComplete reports whether an earlier run has done everything.
func (s *session) isComplete() bool {
	lacksTopic := slices.ContainsFunc(s.targets, func(t target) bool { return s.findCopy(t) == nil })
	hasRun := !s.o.isWhole() || len(s.view.Mirrors(s.link)) > 0
	return hasRun && !lacksTopic && s.view.State.Link(s.link) == nil
}

func (s *session) restore(ctx context.Context) error {
	if err := s.planTargets(ctx); err != nil {
		return err
	}
	if err := s.checkCuts(); err != nil {
		return err
	}
	if s.isComplete() {
		s.Printf("These topics were restored from point %d before, and stay as they are; --as makes another copy.\n",
			s.point.Number)
		if !s.o.Execute {
			s.Println("This is a preview. With --execute, groups get the positions that they lack.")
		}
		_, err := s.completePositions(ctx, selectPositions(s.point, s.targets))
		return err
	}
	if err := s.checkUnused(ctx); err != nil {
		return err
	}
	if err := s.checkNames(); err != nil {
		return err
	}
	if err := s.preview(ctx); err != nil {
		return err
	}
	if !s.o.Execute {
		s.Printf("\nThis is a preview, and nothing was changed. Add --execute to restore.\n")
		return nil
	}
	if err := backupcli.CheckFaults(s.point, s.o.AllowGaps); err != nil {
		return err
	}
	return s.execute(ctx)
}

func (s *session) planTargets(ctx context.Context) error {
	topics, err := backupcli.SelectTopics(s.point, s.o.Topics, s.o.Exclude)
	if err != nil {
		return err
	}
	for _, t := range topics {
		s.targets = append(s.targets, target{name: cmp.Or(s.o.As, t.Name), source: t})
	}
	s.addSchemas()
	// A broker that is down for the moment still gets its replicas.
	cluster, err := s.client.Cluster(ctx, "describeCluster", true)
	if err != nil {
		return err
	}
	defaults, err := s.readBrokerConfigs(ctx)
	if err != nil {
		return err
	}
	tiering := config.IsTrue(defaults["remote.log.storage.system.enable"])
	for i := range s.targets {
		t := &s.targets[i]
		t.replicas = min(t.source.Replicas, len(cluster.Brokers))
		t.configs = backupcli.RestoreConfigs(t.source, t.replicas, tiering)
		if _, isSet := t.configs.Values["cleanup.policy"]; !isSet && defaults["log.cleanup.policy"] != "delete" {
			t.configs.Values["cleanup.policy"] = "delete"
		}
	}
	return nil
}

func (s *session) readBrokerConfigs(ctx context.Context) (values client.ConfigValues, err error) {
	err = s.retry(ctx, func() error {
		i := slices.IndexFunc(s.view.Brokers, func(b survey.Broker) bool { return b.CanMirror })
		if i < 0 {
			return errors.New("no broker has reported on its mirrors")
		}
		described, err := s.client.Configs(ctx, false, client.BrokerResource(s.view.Brokers[i].ID))
		if err == nil {
			values = client.ValuesOf(described[0])
		}
		return err
	})
	return values, err
}

// checkUnused keeps a forgotten --topic from bringing deleted topics and revoked rights back.
func (s *session) checkUnused(ctx context.Context) error {
	if !s.o.isWhole() || s.o.Force || s.view.State.Link(s.link) != nil {
		return nil
	}
	sign, err := s.findSignOfUse(ctx)
	if sign == "" || err != nil {
		return err
	}
	return withHint(fmt.Errorf("without --topic everything is restored, also settings and ACLs, "+
		"but this cluster does not look new: %s", sign),
		"name the topics with --topic; if you do want everything, add --force, and --exclude the topics that exist")
}

func (s *session) findSignOfUse(ctx context.Context) (string, error) {
	for _, t := range s.view.Topics {
		if !mirror.IsInternal(t.Name) {
			return "it has the topic " + t.String(), nil
		}
	}
	if len(s.point.ACLs) == 0 {
		return "", nil
	}
	existing, err := admin.AllACLs(ctx, s.client)
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return "", nil
	case len(existing) > 0:
		return "it has ACLs", err
	case s.view.ClusterID == s.point.ClusterID:
		return "it has the id of the cluster that was backed up", err
	}
	return "", err
}

// checkNames refuses names that are taken, and a command that would leave a part of an unfinished restore out.
func (s *session) checkNames() error {
	var taken []string
	planned := map[string]bool{}
	for _, t := range s.targets {
		planned[t.name] = true
		found := s.view.Topic(t.name)
		if found == nil || s.findCopy(t) != nil {
			continue
		}
		if !found.Mirror.Writable() && parseSource(found.Mirror.SourceClusterID) > 0 {
			return cli.Failf("topic %s belongs to an unfinished restore with another --topic or --as; "+
				"repeat that command, or delete the topic and the mirror link %s", t.name, found.Mirror.Link)
		}
		taken = append(taken, t.name)
	}
	if len(taken) > 0 {
		return withHint(fmt.Errorf("a restore never overwrites a topic, and the cluster has %s", cli.Some(taken)),
			"restore it under another name with --topic NAME --as NEW, or leave it out with --exclude; "+
				"if a client has created it again, stop that client and delete the topic first")
	}
	for _, name := range s.listPartial() {
		if name != "" && !planned[name] {
			return cli.Failf("the unfinished restore includes topic %s; to leave it out, delete it first", name)
		}
	}
	return nil
}

func (s *session) preview(ctx context.Context) error {
	var topics []*backup.Topic
	for _, t := range s.targets {
		topics = append(topics, t.source)
	}
	if err := backupcli.PrintPoint(s.Env, s.repository, s.point, topics); err != nil {
		return err
	}
	for _, t := range s.targets {
		if t.name != t.source.Name {
			s.Printf("Topic %s is restored as %s.\n", t.source.Name, t.name)
		}
		if t.replicas < t.source.Replicas {
			s.Printf("Topic %s: the replication factor is %d instead of %d.\n", t.name, t.replicas, t.source.Replicas)
		}
		for _, note := range t.configs.Notes {
			s.Println(note)
		}
	}
	s.previewSchemas(ctx)
	groups, err := s.compareGroups(ctx, selectPositions(s.point, s.targets))
	if err != nil {
		return err
	}
	s.printGroups(groups)
	s.Println("Keep the topics' producers and consumers stopped until the restore has ended.")
	if s.o.isWhole() {
		return s.previewSettings(ctx)
	}
	return nil
}
