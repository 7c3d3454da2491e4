package api

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clockguard"
	"weir/internal/base/limit"
	"weir/internal/base/notice"
	"weir/internal/config"
	"weir/internal/protocol/logend"
	"weir/internal/storage/salvage"
)

// logReporter is what the Configs of a node with replicas can do besides.
type logReporter interface {
	Truncations() (salvage.Report, error)
	Damage() (salvage.DamageReport, error)
}

// withReports adds the reports that weir doctor reads to a broker's entries if the request names them.
func (h *DescribeConfigs) withReports(c *Call, entries []config.Entry, names []string) ([]config.Entry, error) {
	reporter, ok := h.Configs.(logReporter)
	if !ok {
		return entries, nil
	}
	for _, r := range []struct {
		key, doc string
		report   func() (any, error)
	}{
		{
			salvage.ReportKey, "Records that this broker truncated as a follower, and where their copies are.",
			func() (any, error) { return reporter.Truncations() },
		},
		{salvage.DamageKey, "Damage that this broker has found in its logs.", func() (any, error) { return reporter.Damage() }},
		{clockguard.ReportKey, "This broker's wall clock, and whether it deletes by it.", h.clockReport},
		{limit.ReportKey, "The limits that clients have filled on this broker.", func() (any, error) { return h.Limits.Pressures(), nil }},
		{notice.ReportKey, "What has recently held up clients or removed data on this broker.", func() (any, error) { return h.visibleNotices(c), nil }},
	} {
		if !slices.Contains(names, r.key) {
			continue
		}
		report, err := r.report()
		if err != nil {
			return nil, err
		}
		entry, err := jsonEntry(r.key, r.doc, report)
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry)
	}
	return h.withRemoteStore(entries, names), nil
}

// ObstacleFinder tries whether controllers can ask the brokers for their log ends. It may take seconds.
type ObstacleFinder func(context.Context) []logend.Obstacle

func (h *DescribeConfigs) withObstacles(entries []config.Entry, names []string, find func() []logend.Obstacle) ([]config.Entry, error) {
	if h.Obstacles == nil || !slices.Contains(names, logend.ObstaclesKey) {
		return entries, nil
	}
	entry, err := jsonEntry(logend.ObstaclesKey, "Why controllers cannot ask brokers for their log ends.", find())
	return append(slices.Clip(entries), entry), err
}

func jsonEntry(key, doc string, report any) (config.Entry, error) {
	raw, err := json.Marshal(report)
	return reportEntry(key, doc, string(raw)), err
}

func reportEntry(key, doc, value string) config.Entry {
	return config.Entry{Name: key, Value: &value, Source: int8(kmsg.ConfigSourceDefaultConfig), Type: int8(kmsg.ConfigTypeString), ReadOnly: true, Doc: doc}
}

func (h *DescribeConfigs) clockReport() (any, error) {
	if h.ClockGuard == nil {
		return nil, nil
	}
	return h.ClockGuard.Verdict(), nil
}

// visibleNotices leaves out what the client may not describe. Notices about clients and listeners need DESCRIBE on the cluster.
func (h *DescribeConfigs) visibleNotices(c *Call) []notice.Notice {
	all := h.Notices.Notices()
	if c.authorizer == nil {
		return all
	}
	sees := func(scope notice.Scope, name string) bool {
		switch scope {
		case notice.Topic:
			return c.seesTopic(name)
		case notice.Group:
			return c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, name)
		case notice.TransactionalID:
			return c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, name)
		}
		return c.permitsCluster(kmsg.ACLOperationDescribe)
	}
	return slices.DeleteFunc(all, func(n notice.Notice) bool { return !n.Redact(sees) })
}
