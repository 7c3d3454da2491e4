package api

import (
	"context"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/network/prompt"
)

// ApiVersions lists what the listener serves (API key 18), versions 0–5.
//
//	v0–v2  the list; v1 throttle
//	v3     flexible, names the client's software (KIP-511), tells features (KIP-584)
//	v4     supported features may have a lowest level of 0
//	v5     the client may name the cluster and node that it wants to reach (KIP-1242)
type ApiVersions struct {
	Images    Images
	Supported []image.FeatureRange
	// KRaft tells the level of kraft.version, which is not part of the image.
	KRaft func() int16
	// Broker is nil on a controller's listener, where Apache Kafka compares no ids either.
	Broker *BrokerIdentity
	Clock  clock.Clock
	table  *Table
}

// BrokerIdentity is what a client's ids are compared with.
type BrokerIdentity struct {
	ClusterID string
	NodeID    int32
}

// Bind tells which table the answer lists; it is called once, when the table is made.
func (a *ApiVersions) Bind(t *Table) { a.table = t }

// Key is ApiVersions.
func (*ApiVersions) Key() kmsg.Key { return kmsg.ApiVersions }

// softwareName is what Kafka accepts as a client's software name and version
// (ApiVersionsRequest.isValid).
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// Handle answers from the table.
func (a *ApiVersions) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ApiVersionsRequest](r)
	res := responseTo[*kmsg.ApiVersionsResponse](r)
	if req.Version >= 3 {
		if err := a.check(ctx, c, req); err != nil {
			res.ErrorCode = err.Code
			return reply(res)
		}
		c.Conn.SetSoftware(network.Software{Name: req.ClientSoftwareName, Version: req.ClientSoftwareVersion})
		c.Conn.Prompts = prompt.Client{Kind: prompt.KindFor(c.Conn.Quirks()), Known: listBrokers(a.Images.Image())}
	}
	res.ApiKeys = a.table.versions()
	if req.Version < 3 { // liveness probes must not wait for the metadata log, as KRaft may
		return reply(res)
	}
	for _, f := range a.Supported {
		if req.Version < 4 && f.Min == 0 {
			continue // older clients refuse a lowest level of 0 (KIP-1022)
		}
		s := kmsg.NewApiVersionsResponseSupportedFeature()
		s.Name, s.MinVersion, s.MaxVersion = f.Name, f.Min, f.Max
		res.SupportedFeatures = append(res.SupportedFeatures, s)
	}
	a.finalized(res)
	return reply(res)
}

// check validates a request of v3 or later. The connection stays open after an error.
func (a *ApiVersions) check(ctx context.Context, c *Call, req *kmsg.ApiVersionsRequest) *kerr.Error {
	switch {
	case !softwareName.MatchString(req.ClientSoftwareName), !softwareName.MatchString(req.ClientSoftwareVersion):
		return kerr.InvalidRequest
	case req.Version < 5:
		return nil
	case (req.ClusterID == nil) != (req.NodeID == -1):
		return kerr.InvalidRequest
	case req.ClusterID == nil, a.Broker == nil, c.Conn.Principal() == (principal.Principal{}): // no ids are compared before a SASL login
		return nil
	case *a.Broker == BrokerIdentity{*req.ClusterID, req.NodeID}:
		return nil
	case *req.ClusterID != a.Broker.ClusterID:
		return kerr.RebootstrapRequired
	case software.QuirksOf(req.ClientSoftwareName, req.ClientSoftwareVersion).Has(software.IsNode):
		return kerr.RebootstrapRequired // nodes need the truth
	}
	return a.standIn(ctx, c, req.NodeID)
}

// finalized adds every feature whose level is above 0.
func (a *ApiVersions) finalized(res *kmsg.ApiVersionsResponse) {
	img := a.Images.Image()
	res.FinalizedFeaturesEpoch = img.Provenance.Offset
	add := func(name string, level int16) {
		if level > 0 {
			f := kmsg.NewApiVersionsResponseFinalizedFeature()
			f.Name, f.MinVersionLevel, f.MaxVersionLevel = name, level, level
			res.FinalizedFeatures = append(res.FinalizedFeatures, f)
		}
	}
	add(image.FeatureMetadata, img.Features().Metadata)
	add(image.FeatureKRaft, a.KRaft())
	for name, level := range img.Features().All() {
		add(name, level)
	}
}

func (t *Table) versions() []kmsg.ApiVersionsResponseApiKey {
	handlers := t.Handlers()
	out := make([]kmsg.ApiVersionsResponseApiKey, 0, len(handlers))
	for _, h := range handlers {
		if optional, ok := h.(hideable); ok && optional.hidden() {
			continue
		}
		if r, ok := t.served(h); ok {
			k := kmsg.NewApiVersionsResponseApiKey()
			k.ApiKey, k.MinVersion, k.MaxVersion = int16(h.Key()), r.Min, r.Max
			out = append(out, k)
		}
	}
	return out
}

// apiVersionsUnsupported answers an ApiVersions of an unknown version in the v0
// shape, with the range of ApiVersions itself, so that the client can ask again.
func apiVersionsUnsupported(t *Table) wire.Response {
	res := kmsg.NewPtrApiVersionsResponse()
	res.Version = 0
	res.ErrorCode = kerr.UnsupportedVersion.Code
	for _, k := range t.versions() {
		if k.ApiKey == int16(kmsg.ApiVersions) {
			res.ApiKeys = append(res.ApiKeys, k)
		}
	}
	return reply(res)
}
