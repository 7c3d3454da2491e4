package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/tool/apply"
	"weir/internal/ops/tool/topic"
)

const adminPasswordVariable = "WEIR_ADMIN_PASSWORD"

// chartValues holds the inputs of weir provision.
type chartValues struct {
	admin         string
	adminPassword string
	topics        string
	access        string
}

// provisionCommand is hidden, because only the Helm chart's Job runs it.
func provisionCommand() *cobra.Command {
	var brokers int
	var v chartValues
	cmd := &cobra.Command{
		Use:    "provision",
		Short:  "Set up the topics, users and ACLs of a Helm release",
		Hidden: true,
		Args:   cobra.NoArgs,
	}
	f := cmd.Flags()
	f.IntVar(&brokers, "brokers", 1, "wait for this `number` of brokers, so that new topics are spread over all")
	f.StringVar(&v.admin, "admin", "", "give the user with this `name` the password in "+adminPasswordVariable)
	f.StringVar(&v.topics, "topics", "{}", "partitions, replicas and settings by topic, as `JSON`")
	f.StringVar(&v.access, "access", "", "users and ACLs, as the `text` of a file for weir apply")
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		if err := awaitBrokers(ctx, s, brokers); err != nil {
			return err
		}
		v.adminPassword = os.Getenv(adminPasswordVariable)
		return provision(ctx, s, v)
	})
}

// provision applies each value separately, so that a refused topic holds up neither other topics nor a new password.
func provision(ctx context.Context, s *session, v chartValues) error {
	var topics map[string]topic.New
	if err := json.Unmarshal([]byte(v.topics), &topics); err != nil {
		return fmt.Errorf("--topics: %w", err)
	}
	var failed []string
	applyValue := func(name string, run func() error) {
		s.Reportf("Applying the value %s.", name)
		if err := run(); err != nil {
			s.Errorf("%s", escape.Lines(err.Error()))
			failed = append(failed, name)
		}
	}
	if v.admin != "" {
		applyValue("auth", func() error { return applyAdmin(ctx, s, v.admin, v.adminPassword) })
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		value := "topics." + name
		applyValue(value, func() error { return applyDocument(ctx, s, value, declareTopic(name, topics[name])) })
	}
	if v.access != "" {
		applyValue("access", func() error { return applyDocument(ctx, s, "access", json.RawMessage(v.access)) })
	}
	if len(failed) > 0 {
		return fmt.Errorf("these values could not be applied: %s", strings.Join(failed, ", "))
	}
	return nil
}

func applyDocument(ctx context.Context, s *session, name string, document any) error {
	text, err := json.Marshal(document)
	if err != nil {
		return err
	}
	spec, err := apply.LoadText(name, text)
	if err != nil {
		return err
	}
	return apply.Run(ctx, s, spec, apply.Options{RefuseLoss: true})
}

// applyAdmin takes passwords that a file's user cannot have, such as wrapped base64, because a secret may hold them.
func applyAdmin(ctx context.Context, s *session, name, password string) error {
	password = strings.TrimRight(password, "\r\n") // a secret made from a file often ends in a line break
	if password == "" {
		return errors.New("the administrator's password is empty")
	}
	user := manifest.User{
		At:         manifest.Position{File: "auth", Line: 1},
		Name:       name,
		Mechanisms: []string{"SCRAM-SHA-512"},
		Password:   manifest.Secret(password),
	}
	spec := &manifest.Spec{Users: map[string]manifest.User{name: user}}
	return apply.Run(ctx, s, spec, apply.Options{RefuseLoss: true})
}

func declareTopic(name string, t topic.New) map[string]any {
	settings := map[string]string{}
	for _, setting := range t.Settings {
		key, value, _ := strings.Cut(setting, "=")
		settings[strings.TrimSpace(key)] = value
	}
	fields := map[string]any{"config": settings}
	if t.Partitions > 0 {
		fields["partitions"] = t.Partitions
	}
	if t.Replicas > 0 {
		fields["replicas"] = t.Replicas
	}
	return map[string]any{"topics": map[string]any{name: fields}}
}

func awaitBrokers(ctx context.Context, s *session, want int) error {
	const attemptTimeout, retryInterval = 10 * time.Second, 2 * time.Second
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		ids, err := s.Client.NodeIDs(attempt, "listNodes")
		cancel()
		switch {
		case err != nil:
			s.Errorf("Waiting for the cluster: %v", err)
		case len(ids) < want:
			s.Errorf("Waiting for the cluster: %d of %d brokers are up.", len(ids), want)
		default:
			return nil
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, retryInterval) {
			return ctx.Err()
		}
	}
}
