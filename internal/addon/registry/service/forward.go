package service

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/registry"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

const (
	// forwardedHeader keeps a request from being forwarded twice. It grants nothing.
	forwardedHeader  = "X-Forward"
	maxResponseBytes = 32 << 20
)

// response is the leader's response to a forwarded request.
type response struct {
	status int
	header http.Header
	body   []byte
}

// Forward implements rest.Store.
func (s *Service) Forward(w http.ResponseWriter, r *http.Request, body []byte) (forwarded bool, err error) {
	// The leader's own timeout should come first, because it names the cause.
	ctx, end, err := s.takeTurn(r.Context(), s.forwarding, operationTimeout+minWriteTime+requestTimeout)
	if err != nil {
		return false, withCode(registry.ForwardingFailed, err)
	}
	defer end()
	var res *response
	err = s.retry(ctx, func() (err error) {
		res, err = s.tryForward(ctx, r, body)
		return err
	})
	if res == nil {
		return false, withCode(registry.ForwardingFailed, err)
	}
	copyHeaders(w.Header(), res.header, "Content-Type", "Retry-After")
	w.WriteHeader(res.status)
	_, _ = w.Write(res.body) // fails only if the client has gone
	return true, nil
}

// tryForward returns neither a response nor an error if this broker leads.
func (s *Service) tryForward(ctx context.Context, r *http.Request, body []byte) (*response, error) {
	img := s.o.Images.Image()
	l := leadershipOf(img)
	switch {
	case l.node == s.o.NodeID:
		return nil, nil
	case r.Header.Get(forwardedHeader) == "true":
		return nil, withCode(registry.NoLeader, errLeaderChanged)
	case l.topic == uuid.Zero:
		return nil, s.create(ctx)
	case l.node == image.NoLeader:
		return nil, errNoLeader
	}
	leading, cancel := s.during(ctx, l)
	defer cancel()
	address, err := s.describeConfig(leading, l.node, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(l.node)), config.RegistryURLReport)
	if err != nil {
		return nil, err
	}
	if address == "" {
		if err := s.takeOver(ctx, img); err != nil {
			return nil, err
		}
		err := cmp.Or(s.claim(ctx, img.Partition(image.PartitionID{Topic: l.topic})), errLeaderChanged)
		return nil, fmt.Errorf("move the leadership of topic %s from broker %d, which lacks %s: %w", registry.Topic, l.node, config.KeyRegistryListener, err)
	}
	if err := checkReachable(address, advertisedHost(img, l.node, s.o.InterBroker), advertisedHost(img, s.o.NodeID, s.o.InterBroker)); err != nil {
		return nil, withCode(registry.ForwardingFailed, err)
	}
	return s.relay(leading, address, r, body)
}

// relay sends a request to the leader. It returns an error without a code if the request may be sent again.
func (s *Service) relay(ctx context.Context, address string, r *http.Request, body []byte) (*response, error) {
	res, err := s.exchange(ctx, address, r, body)
	if err != nil {
		// Other writes are idempotent, but deleting the latest version twice deletes two.
		if op, ok := errors.AsType[*net.OpError](err); r.Method == http.MethodDelete && (!ok || op.Op != "dial") {
			return nil, unknownOutcome(err)
		}
		return nil, fmt.Errorf("forward to %s: %w", address, err)
	}
	var refusal registry.Error
	if res.status != http.StatusOK && json.Unmarshal(res.body, &refusal) == nil {
		switch refusal.Code {
		case registry.NoLeader:
			return nil, fmt.Errorf("forward to %s: %s", address, refusal.Message)
		case registry.Unauthenticated, registry.Forbidden: // although this broker has accepted the caller
			return nil, registry.Errorf(refusal.Code, "The leader at %s refused the forwarded request: %s", address, refusal.Message)
		}
	}
	return res, nil
}

func (s *Service) exchange(ctx context.Context, address string, r *http.Request, body []byte) (*response, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.URL.Path, req.URL.RawPath, req.URL.RawQuery = r.URL.Path, r.URL.RawPath, r.URL.RawQuery
	copyHeaders(req.Header, r.Header, "Authorization", "Content-Type", "Accept", "User-Agent",
		"Confluent-Accept-Unknown-Properties")
	req.Header.Set(forwardedHeader, "true")
	res, err := s.o.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(http.MaxBytesReader(nil, res.Body, maxResponseBytes))
	return &response{status: res.StatusCode, header: res.Header, body: data}, errors.Join(err, res.Body.Close())
}

func copyHeaders(to, from http.Header, names ...string) {
	for _, name := range names {
		if values := from.Values(name); values != nil {
			to[http.CanonicalHeaderKey(name)] = values
		}
	}
}
