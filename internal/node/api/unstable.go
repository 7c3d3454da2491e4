package api

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// unstable is a handler that also knows a version which is not final: the one above the highest of wire.Supported. It is
// served, and told in ApiVersions, with unstable.api.versions.enable.
type unstable interface {
	// HandleUnstable decodes the request and runs it under the rule of its API.
	HandleUnstable(ctx context.Context, c *Call, r *rule) wire.Response
}

// served is the versions of a handler's API.
func (t *Table) served(h Handler) (wire.Range, bool) {
	r, ok := wire.Supported(int16(h.Key()))
	if _, more := h.(unstable); more && t.unstable {
		r.Max++
	}
	return r, ok
}

// controllerFeatures returns the feature ranges that controller listeners report. As in Apache Kafka, they include the
// unstable metadata version only if unstable API versions are enabled too.
func (n *Node) controllerFeatures() []image.FeatureRange {
	features := slices.Clone(n.Supported)
	for i, f := range features {
		if f.Name == image.FeatureMetadata && !n.Unstable {
			features[i].Max = min(f.Max, image.MetadataLatest)
		}
	}
	return features
}

// initProducerIDUnstable is the version of InitProducerId that knows of two-phase commits (KIP-939).
const initProducerIDUnstable = 6

// HandleUnstable answers version 6 as version 5. Nobody may take part in two-phase commits, and no transaction is kept
// for a producer that begins anew: Apache Kafka 4.3.1 refuses both in the same way at its defaults.
func (h *InitProducerID) HandleUnstable(ctx context.Context, c *Call, r *rule) wire.Response {
	req, err := readInitProducerID6(c.Body)
	if err != nil {
		return wire.Fail{Err: &wire.BodyError{Key: c.Header.Key, Version: c.Header.Version, Err: err}}
	}
	res := r.enforce(ctx, c, req.InitProducerIDRequest, executorFunc(func(ctx context.Context, c *Call, v5 kmsg.Request) wire.Response {
		switch {
		case req.TransactionalID == nil, *req.TransactionalID == "":
		case req.twoPhase:
			return reply(refusedInit(req.InitProducerIDRequest, errTxnDenied))
		case req.keep:
			return reply(refusedInit(req.InitProducerIDRequest, kerr.UnsupportedVersion))
		}
		return h.Handle(ctx, c, v5)
	}))
	return reply(initProducerID6{res.(wire.Message).Response.(*kmsg.InitProducerIDResponse)})
}

// initProducerIDRequest6 is a request of version 5 with two flags more.
type initProducerIDRequest6 struct {
	*kmsg.InitProducerIDRequest
	twoPhase, keep bool
}

// readInitProducerID6 decodes a body. The flags stand between the epoch and the tagged fields.
func readInitProducerID6(body []byte) (*initProducerIDRequest6, error) {
	length, width := binary.Uvarint(body) // of the transactional id, plus one; 0 is null
	if width <= 0 || length > uint64(len(body)) {
		return nil, errors.New("the transactional id does not fit")
	}
	flags := width + int(max(length, 1)-1) + 4 + 8 + 2
	if flags+2 > len(body) {
		return nil, errors.New("it ends before its flags")
	}
	r := &initProducerIDRequest6{kmsg.NewPtrInitProducerIDRequest(), body[flags] != 0, body[flags+1] != 0}
	r.Version = initProducerIDUnstable - 1
	return r, r.ReadFrom(append(body[:flags:flags], body[flags+2:]...))
}

// initProducerID6 is an answer of version 5 with an identity more: of the transaction that was kept, which is none.
type initProducerID6 struct{ *kmsg.InitProducerIDResponse }

func (r initProducerID6) AppendTo(dst []byte) []byte {
	dst = r.InitProducerIDResponse.AppendTo(dst)
	dst = dst[:len(dst)-1] // the empty tagged fields come last
	dst = binary.BigEndian.AppendUint64(dst, 1<<64-1)
	dst = binary.BigEndian.AppendUint16(dst, 1<<16-1)
	return append(dst, 0)
}
