package setting

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// InformJudge returns a judge that knows what topics inherit. It asks once for each key, and is for one goroutine.
func InformJudge(ctx context.Context, c *client.Client, judge admin.Judge) admin.Judge {
	found := map[string]*string{}
	judge.FindDefault = func(key string) *string {
		if _, isRead := found[key]; !isRead {
			found[key] = findDefault(ctx, c, key)
		}
		return found[key]
	}
	judge.FindReplicas = sync.OnceValue(func() int { return findReplicas(ctx, c) })
	return judge
}

// findDefault returns what a reset of a topic's key leads to. That is nil unless all brokers are seen to agree.
func findDefault(ctx context.Context, c *client.Client, key string) *string {
	k, known := config.Lookup(config.ScopeTopic, key)
	if !known {
		return nil
	}
	if len(k.Synonyms) == 0 {
		return k.Default
	}
	if key == MinISRKey {
		// The cluster stores this one, so a broker that is down has no other value.
		return findCommon(slices.DeleteFunc(survey(ctx, c, findMinimum), isUnknown))
	}
	return findCommon(surveyInForce(ctx, c, k.Synonyms[0]))
}

func isUnknown(value string) bool { return value == "" }

func findCommon(values []string) *string {
	values = slices.Compact(values)
	if len(values) != 1 || isUnknown(values[0]) {
		return nil
	}
	return &values[0]
}

// findMinimum returns a broker's min.insync.replicas, in the spelling that tells the built-in one from a chosen 2.
func findMinimum(entries []Entry) string {
	e := find(entries, MinISRKey)
	if e.Source == SourceBuiltIn || hasBuiltInSynonym(e) {
		return meaning.BuiltInMinISR
	}
	return Value(e)
}

// findReplicas returns the replication factor of a new topic that chooses none, or 0 if that is unknown.
func findReplicas(ctx context.Context, c *client.Client) int {
	const automatic = "automatic"
	values := survey(ctx, c, func(entries []Entry) string {
		if e := find(entries, "default.replication.factor"); e.Source != kmsg.ConfigSourceDefaultConfig {
			return Value(e)
		}
		return automatic
	})
	brokers := len(values)
	common := findCommon(slices.DeleteFunc(values, isUnknown))
	if common == nil {
		return 0
	}
	if replicas, err := strconv.Atoi(*common); err == nil {
		return replicas
	}
	return min(config.DefaultReplicas, brokers)
}
