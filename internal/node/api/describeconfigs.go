package api

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/acl"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
	"weir/internal/node/network"
)

// Configs gives the broker's configuration as it is now, dynamic values included.
type Configs interface {
	Effective() *config.Effective
}

// DescribeConfigs lists configurations (API key 32), versions 0–4.
//
//	v1  sources and synonyms (KIP-226)
//	v3  types and documentation (KIP-569); v4 flexible
type DescribeConfigs struct {
	Images  Images
	Configs Configs
	Loggers Loggers
	NodeID  int32
	Reports []Report
	// Voters returns the ids of the quorum's voters. It may be nil.
	Voters func() []int32
}

// Key is DescribeConfigs.
func (*DescribeConfigs) Key() kmsg.Key { return kmsg.DescribeConfigs }

// Handle answers each resource on its own.
func (h *DescribeConfigs) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DescribeConfigsRequest](r)
	res := responseTo[*kmsg.DescribeConfigsResponse](r)
	img, eff := h.Images.Image(), h.Configs.Effective()
	broker := brokerEntries{own: sync.OnceValue(eff.DescribeBroker), defaults: sync.OnceValue(eff.DescribeClusterDefault)}
	broker.settings = eff
	broker.inherited = sync.OnceValue(func() policy.Inheritance { return policy.Inherit(img, eff) })
	broker.reports = bindReports(ctx, c, h.Reports)
	for i := range req.Resources {
		q := &req.Resources[i]
		row := kmsg.NewDescribeConfigsResponseResource()
		row.ResourceType, row.ResourceName = q.ResourceType, q.ResourceName
		entries, err := h.entries(img, broker, q)
		row.ErrorCode, row.ErrorMessage = code(err), ownText(err)
		if row.ErrorMessage == nil {
			row.ErrorMessage = new(string) // Kafka's is empty where there is nothing to say, not null
		}
		wanted := setOf(q.ConfigNames)
		for _, e := range entries {
			if len(q.ConfigNames) == 0 || wanted[e.Name] {
				row.Configs = append(row.Configs, configRow(req, e))
			}
		}
		// Keys that are filtered out were built all the same: charging for them limits the time that a request takes.
		const filteredKeyCost = 32
		filtered := int64(len(entries) - len(row.Configs))
		row.Configs = append(row.Configs, mirrorState(img, req, q)...)
		if q.ResourceType == kmsg.ConfigResourceTypeBroker && q.ResourceName == "" {
			for _, e := range describeCaller(c, wanted) {
				row.Configs = append(row.Configs, configRow(req, e))
			}
			if wanted[meaning.ReportCoordinators] {
				row.Configs = append(row.Configs, configRow(req, describeCoordinators(img)))
			}
		}
		for _, e := range slices.Concat(h.listProtections(img, q), h.listFormer(img, q), listHolds(img, q)) {
			row.Configs = append(row.Configs, configRow(req, e))
		}
		if err := c.Conn.Reserve(wire.PrepareResponse(&row).Total() + filtered*filteredKeyCost); err != nil {
			return refuseConfigs(req, err)
		}
		res.Resources = append(res.Resources, row)
	}
	return reply(res)
}

// describeCaller returns the wanted reports about the client itself.
func describeCaller(c *Call, wanted map[string]bool) (entries []config.Entry) {
	who := c.Subject().Principal
	if wanted[meaning.ReportPrincipal] {
		entries = append(entries, reportEntry(meaning.ReportPrincipal, "This client's principal.", who.String()))
	}
	if wanted[meaning.ReportSuperUser] {
		const doc = "Whether no ACL limits this client."
		entries = append(entries, reportEntry(meaning.ReportSuperUser, doc, strconv.FormatBool(c.isSuperUser())))
	}
	if wanted[meaning.ReportGroups] {
		names := strings.Join(who.Groups.Names(), "\n")
		if len(names) <= math.MaxInt16 { // the limit of a string in a response
			entries = append(entries, reportEntry(meaning.ReportGroups, "This client's groups, one per line.", names))
		}
	}
	if wanted[meaning.ReportOperations] {
		const doc = "This client's authorized operations on the cluster, as a bit field."
		const all = clusterOperations | 1<<kmsg.ACLOperationDelete // which allows deleting any topic
		field := c.operations(true, all, kmsg.ACLResourceTypeCluster, acl.ClusterName)
		entries = append(entries, reportEntry(meaning.ReportOperations, doc, strconv.Itoa(int(field))))
	}
	return entries
}

// brokerEntries builds the hundreds of broker keys once, however often a request names the broker.
type brokerEntries struct {
	settings      *config.Effective
	own, defaults func() []config.Entry
	inherited     func() policy.Inheritance // walks all brokers
	reports       requestReports
}

// refuseConfigs responds to a request for which there is not enough memory.
func refuseConfigs(req *kmsg.DescribeConfigsRequest, err error) wire.Response {
	if !errors.Is(err, network.ErrResponseTooLarge) {
		return wire.Fail{Err: err}
	}
	res, message := responseTo[*kmsg.DescribeConfigsResponse](req), err.Error()
	for _, q := range req.Resources {
		row := kmsg.NewDescribeConfigsResponseResource()
		row.ResourceType, row.ResourceName = q.ResourceType, q.ResourceName
		row.ErrorCode, row.ErrorMessage = kerr.InvalidRequest.Code, &message
		res.Resources = append(res.Resources, row)
	}
	return reply(res)
}

func (h *DescribeConfigs) entries(img *image.Image, broker brokerEntries, q *kmsg.DescribeConfigsRequestResource) ([]config.Entry, error) {
	eff := broker.settings
	switch q.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		if reason := config.InvalidTopicName(q.ResourceName); reason != "" {
			return nil, refuse(kerr.InvalidTopicException, reason)
		}
		t, ok := img.Topic(q.ResourceName)
		if !ok {
			return nil, kerr.UnknownTopicOrPartition
		}
		entries := describeTopicSettings(img, eff, broker.inherited(), t.Name)
		reports := append(mirrorSummary(img, t), reportProtection(img))
		return appendReports(entries, append(reports, broker.reports.topic...), q.ConfigNames, t)
	case kmsg.ConfigResourceTypeBroker:
		if q.ResourceName == "" {
			return broker.defaults(), nil
		}
		id, err := strconv.ParseInt(q.ResourceName, 10, 32)
		if err != nil {
			return nil, refuse(kerr.InvalidRequest, fmt.Sprintf("Broker id must be an integer, but it is: %s", q.ResourceName))
		}
		if cordon := describePeerCordon(img, h.NodeID, q); cordon != nil {
			return cordon, nil
		}
		if int32(id) != h.NodeID {
			const format = meaning.TextOtherBroker + " %d or empty string, but received %s"
			return nil, refuse(kerr.InvalidRequest, fmt.Sprintf(format, h.NodeID, q.ResourceName))
		}
		own := eff.DescribeBrokerKeys(q.ConfigNames) // each connection between nodes asks for two
		if len(q.ConfigNames) == 0 {
			own = broker.own()
		}
		return appendReports(withDetectionKey(eff, own, q.ConfigNames), broker.reports.broker, q.ConfigNames, nil)
	case kmsg.ConfigResourceTypeGroupConfig:
		if q.ResourceName == "" {
			return nil, refuse(kerr.InvalidRequest, "Group name must not be empty")
		}
		return eff.DescribeGroup(img.Configs(image.ResourceGroup, q.ResourceName)), nil
	case kmsg.ConfigResourceTypeClientMetrics:
		if q.ResourceName == "" {
			return nil, refuse(kerr.InvalidRequest, "Client metrics subscription name must not be empty")
		}
		return config.DescribeClientMetrics(img.Configs(image.ResourceClientMetrics, q.ResourceName)), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		return describeLoggers(h.Loggers, h.NodeID, q.ResourceName)
	}
	return nil, refuse(kerr.InvalidRequest, textMalformed)
}

// textMalformed is Kafka's text of INVALID_REQUEST.
const textMalformed = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."

func configRow(req *kmsg.DescribeConfigsRequest, e config.Entry) kmsg.DescribeConfigsResponseResourceConfig {
	row := kmsg.NewDescribeConfigsResponseResourceConfig()
	row.Name, row.Value, row.ReadOnly, row.IsSensitive, row.IsDefault = e.Name, e.Value, e.ReadOnly, e.Sensitive, e.IsDefault
	row.Source, row.ConfigType = kmsg.ConfigSource(e.Source), kmsg.ConfigType(e.Type)
	if req.IncludeDocumentation || row.Source == kmsg.ConfigSourceDynamicBrokerLoggerConfig { // never null for a logger, as in Kafka
		row.Documentation = &e.Doc
	}
	if req.IncludeSynonyms {
		for _, s := range e.Synonyms {
			n := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			n.Name, n.Value, n.Source = s.Name, s.Value, kmsg.ConfigSource(s.Source)
			row.ConfigSynonyms = append(row.ConfigSynonyms, n)
		}
	}
	return row
}

// withDetectionKey adds the default of the key by which other nodes recognize fast failure detection, if it is requested
// by name. A full listing shows Weir's own keys only where they are set.
func withDetectionKey(eff *config.Effective, entries []config.Entry, names []string) []config.Entry {
	isKey := func(e config.Entry) bool { return e.Name == config.KeyFastDetection }
	if !slices.Contains(names, config.KeyFastDetection) || slices.ContainsFunc(entries, isKey) {
		return entries
	}
	entry, _ := eff.Describe(config.KeyFastDetection)
	return append(slices.Clip(entries), entry)
}
