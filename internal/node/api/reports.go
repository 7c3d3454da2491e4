package api

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/measure/traffic/meter"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/metadata/image"
)

// Report is a read-only key of DescribeConfigs through which a part of the node shows its state to weir doctor and other tools.
// Only a request that names the key gets it. A string is sent as it is, and any other value as JSON.
type Report struct {
	Key, Doc string
	// Broker reads a report about the node. It is called at most once per request, because it may take seconds.
	Broker func(context.Context, *Call) (any, error)
	// Topics is set instead for a report about topics. It is called at most once per request, and its result for each topic.
	Topics func(*Call) func(*image.Topic) any
}

// requestReports reads the reports for one request.
type requestReports struct{ broker, topic []reportReader }

type reportReader struct {
	key, doc string
	read     func(*image.Topic) (any, error)
}

func bindReports(ctx context.Context, c *Call, table []Report) (bound requestReports) {
	for _, r := range table {
		if r.Topics != nil {
			once := sync.OnceValue(func() func(*image.Topic) any { return r.Topics(c) })
			bound.topic = append(bound.topic, reportReader{r.Key, r.Doc, func(t *image.Topic) (any, error) { return once()(t), nil }})
		} else {
			once := sync.OnceValues(func() (any, error) { return r.Broker(ctx, c) })
			bound.broker = append(bound.broker, reportReader{r.Key, r.Doc, func(*image.Topic) (any, error) { return once() }})
		}
	}
	return bound
}

// appendReports appends the named reports. For those about the node, t is nil.
func appendReports(entries []config.Entry, reports []reportReader, names []string, t *image.Topic) ([]config.Entry, error) {
	entries = slices.Clip(entries) // a request's resources share them
	for _, r := range reports {
		if !slices.Contains(names, r.key) {
			continue
		}
		value, err := r.read(t)
		if err != nil {
			return nil, err
		}
		text, isText := value.(string)
		if !isText {
			raw, err := json.Marshal(value)
			if err != nil {
				return nil, err
			}
			text = string(raw)
		}
		entries = append(entries, reportEntry(r.key, r.doc, text))
	}
	return entries, nil
}

func reportEntry(key, doc, value string) config.Entry {
	return config.Entry{Name: key, Value: &value, Source: int8(kmsg.ConfigSourceDefaultConfig), Type: int8(kmsg.ConfigTypeString), ReadOnly: true, Doc: doc}
}

// VisibleNotices leaves out what the client may not describe. Notices about clients and listeners need DESCRIBE on the cluster.
func (c *Call) VisibleNotices(all []notice.Notice) []notice.Notice {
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

// HideTopics returns a forecast without the names of the topics that the client may not describe.
func (c *Call) HideTopics(report capacity.Report) capacity.Report {
	report.HideTopics(c.seesTopic)
	return report
}

// longValuesVersion is the first version of DescribeConfigs whose values may exceed 32 KiB.
const longValuesVersion = 4

// DescribeTraffic returns the broker's load, without the topics that the client may not describe.
func (c *Call) DescribeTraffic(recorder *meter.Recorder) (traffic.Report, error) {
	if c.Header.Version < longValuesVersion {
		return traffic.Report{}, errors.New(meaning.ReportTraffic + " needs version 4 of DescribeConfigs")
	}
	if !c.seesClientIDs() {
		return traffic.Report{}, kerr.ClusterAuthorizationFailed
	}
	report := recorder.Report()
	report.HideTopics(c.seesTopic)
	return report, nil
}

// DescribeTopicUse returns a function that describes a topic's use. It names the users only to a client that may see
// their ids.
func (c *Call) DescribeTopicUse(recorder *meter.Recorder) func(*image.Topic) any {
	describe := recorder.DescribeTopics()
	seesUsers := c.seesClientIDs()
	return func(t *image.Topic) any {
		use := describe(t.ID)
		if !seesUsers {
			use.HideUsers()
		}
		return use
	}
}

// HideCreators takes the creators out of a report, unless the client may see their ids.
func (c *Call) HideCreators(report footprint.Report) footprint.Report {
	if !c.seesClientIDs() {
		report.Creators = nil
	}
	return report
}

// seesClientIDs requires the right to list all groups, because the default id of Java's consumer contains its group.
func (c *Call) seesClientIDs() bool {
	return c.permitsCluster(kmsg.ACLOperationDescribeConfigs) && c.permitsCluster(kmsg.ACLOperationDescribe)
}
