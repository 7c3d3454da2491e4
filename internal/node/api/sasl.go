package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// SASLHandshake selects a SASL mechanism (API key 17), versions 0–1. Package network runs logins; a request gets here only on a
// listener without SASL, or when no re-authentication is due.
//
//	v0  raw tokens follow
//	v1  SaslAuthenticate follows (KIP-152); starts a re-authentication (KIP-368)
type SASLHandshake struct{}

// Key is SaslHandshake.
func (*SASLHandshake) Key() kmsg.Key { return kmsg.SASLHandshake }

// Handle returns ILLEGAL_SASL_STATE.
func (*SASLHandshake) Handle(_ context.Context, _ *Call, r kmsg.Request) wire.Response {
	res := responseTo[*kmsg.SASLHandshakeResponse](r)
	res.ErrorCode = kerr.IllegalSaslState.Code
	return reply(res)
}

// SASLAuthenticate carries the messages of a SASL mechanism (API key 36), versions 0–2. Package network runs logins; a request
// gets here only outside one.
//
//	v1  session lifetime (KIP-368)
//	v2  flexible
type SASLAuthenticate struct{}

// Key is SaslAuthenticate.
func (*SASLAuthenticate) Key() kmsg.Key { return kmsg.SASLAuthenticate }

// Handle returns ILLEGAL_SASL_STATE.
func (*SASLAuthenticate) Handle(_ context.Context, _ *Call, r kmsg.Request) wire.Response {
	res := responseTo[*kmsg.SASLAuthenticateResponse](r)
	res.ErrorCode = kerr.IllegalSaslState.Code
	res.ErrorMessage = new("SaslAuthenticate request received after successful authentication")
	return reply(res)
}

func (*SASLHandshake) rule() rule { return public() }

func (*SASLAuthenticate) rule() rule { return public() }
