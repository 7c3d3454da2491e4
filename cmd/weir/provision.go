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

	"weir/internal/admin"
	"weir/internal/base/clock"
	"weir/internal/tool/topic"
)

const adminPasswordVariable = "WEIR_ADMIN_PASSWORD"

// provisionCommand is hidden, because only the Helm chart's Job runs it.
func provisionCommand() *cobra.Command {
	var brokers int
	var user, topicsJSON string
	cmd := &cobra.Command{Use: "provision", Short: "Set up the administrator and the topics of a Helm release", Hidden: true, Args: cobra.NoArgs}
	cmd.Flags().IntVar(&brokers, "brokers", 1, "wait for this `number` of brokers, so that new topics are spread over all of them")
	cmd.Flags().StringVar(&user, "admin", "", "give the user with this `name` the password in "+adminPasswordVariable)
	cmd.Flags().StringVar(&topicsJSON, "topics", "{}", "partitions, replicas and settings by topic, as `JSON`")
	return adminCommand(cmd, func(ctx context.Context, s *session, _ []string) error {
		var topics map[string]topic.New
		if err := json.Unmarshal([]byte(topicsJSON), &topics); err != nil {
			return fmt.Errorf("--topics: %w", err)
		}
		if err := awaitBrokers(ctx, s, brokers); err != nil {
			return err
		}
		var problems []error
		if user != "" {
			problems = append(problems, setAdminPassword(ctx, s, user))
		}
		for _, name := range slices.Sorted(maps.Keys(topics)) {
			if err := topic.Ensure(ctx, s, name, topics[name]); err != nil {
				s.Errorf("topic %s: %v", name, err)
				problems = append(problems, fmt.Errorf("topic %s is not as the values describe it", name))
			}
		}
		return errors.Join(problems...)
	})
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

func setAdminPassword(ctx context.Context, s *session, user string) error {
	const iterations = 4096
	password := strings.TrimRight(os.Getenv(adminPasswordVariable), "\r\n") // a secret made from a file often ends in a line break
	if password == "" {
		return errors.New("the administrator's password is empty")
	}
	hashed, err := admin.HashPassword("SCRAM-SHA-512", password, iterations)
	if err != nil {
		return err
	}
	if err := admin.AlterSCRAM(ctx, s.Client, user, []admin.SCRAMPassword{hashed}, nil); err != nil {
		return fmt.Errorf("setting the password of %s: %w", user, err)
	}
	s.Reportf("Set the password of %s.", user)
	return nil
}
