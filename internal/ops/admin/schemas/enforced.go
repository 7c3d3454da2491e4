package schemas

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
)

// evidenceTimeout limits each read that only adds facts to a warning about schemas.
const evidenceTimeout = 3 * time.Second

// InformJudge returns a judge that can also read subjects and the results of trials.
func InformJudge(ctx context.Context, c *client.Client, j admin.Judge) admin.Judge {
	j.LacksSubject = newSubjectProbe(ctx, c)
	j.ReadOffences = func(topic string) (traffic.Offences, bool) { return readOffences(ctx, c, topic) }
	return j
}

func readOffences(ctx context.Context, c *client.Client, topic string) (_ traffic.Offences, isComplete bool) {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	uses, err := load.ReadTopicUse(ctx, c, topic)
	if err != nil {
		return traffic.Offences{}, false
	}
	return uses[topic].Offences, len(uses[topic].Unmeasured) == 0
}

// newSubjectProbe returns a function for Judge.LacksSubject. It asks the cluster's own registry, as the brokers do.
func newSubjectProbe(ctx context.Context, c *client.Client) func(registry.Subject) bool {
	discover := sync.OnceValues(func() (*sr.Client, error) {
		ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
		defer cancel()
		return Discover(ctx, c, Limits{Timeout: evidenceTimeout, ResponseBytes: 64 << 20})
	})
	return func(subject registry.Subject) bool {
		own, err := discover()
		if err == nil {
			_, err = own.SchemaByVersion(ctx, subject.String(), Latest)
		}
		return HasCode(err, sr.ErrSubjectNotFound)
	}
}

// ListEnforcing returns the visible topics that enforce the schemas of a subject, by name.
// After an error the list may be incomplete.
func ListEnforcing(
	ctx context.Context, c *client.Client, subjects *sr.Client, subject registry.Subject,
) (found []string, _ error) {
	const topicsPerRequest = 1000
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	topics, err := c.AllTopics(ctx, false)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, t := range topics {
		all = append(all, *t.Topic)
	}
	others := map[registry.Subject]string{} // any of them may be an alias
	for names := range slices.Chunk(all, topicsPerRequest) {
		settings, unread := c.TopicConfigs(ctx, client.AnyNode, names, config.RequirementKeys()...)
		if unread != nil {
			err = unread // the others may still be found
		}
		for _, name := range names {
			r := config.ReadRequirement(name, settings[name])
			if admin.EnforcesSubject(name, r, subject) {
				found = append(found, name)
				continue
			}
			for _, own := range admin.ListNamedSubjects(name, r) {
				others[own] = name
			}
		}
	}
	aliases, unread := selectAliases(ctx, subjects, slices.Collect(maps.Keys(others)), subject)
	for _, alias := range aliases {
		found = append(found, others[alias])
	}
	slices.Sort(found)
	return slices.Compact(found), cmp.Or(err, unread)
}

func selectAliases(
	ctx context.Context, c *sr.Client, subjects []registry.Subject, target registry.Subject,
) (aliases []registry.Subject, _ error) {
	var mu sync.Mutex
	err := admin.RunEach(subjects, func(s registry.Subject) error {
		latest, err := c.SchemaByVersion(ctx, s.String(), Latest)
		if err != nil && !HasCode(err, sr.ErrSubjectNotFound) {
			return Explain(err)
		}
		if err == nil && registry.ParseSubject(latest.Subject) == target {
			mu.Lock()
			defer mu.Unlock()
			aliases = append(aliases, s)
		}
		return nil
	})
	return aliases, err
}
