package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/twmb/franz-go/pkg/sasl"
	"golang.org/x/sync/singleflight"

	"weir/internal/common/base/clock"
)

// retryInterval is how long a ticket is still tried after a server has not accepted it, and the pause after a failed renewal.
const retryInterval = 10 * time.Second

// Client logs in to nodes. It keeps one ticket per host, and replaces it when a connection needs it late in its life.
type Client struct {
	service  string
	login    *login
	clock    clock.Clock
	fetching singleflight.Group

	mu      sync.Mutex
	tickets map[string]*hostTicket
}

type hostTicket struct {
	credential
	// unconfirmed is the first use that no server has replied to, such as after the service's key has changed. Client.mu guards it.
	unconfirmed time.Time
}

// NewClient checks the settings, krb5.conf and the keytab. It does not contact the KDC.
func NewClient(o Options) (*Client, error) {
	service, err := o.serviceName()
	if err != nil {
		return nil, err
	}
	l, err := newLogin(o)
	if err != nil {
		return nil, err
	}
	return &Client{service: service, login: l, clock: o.Clock, tickets: map[string]*hostTicket{}}, nil
}

// Name returns GSSAPI.
func (*Client) Name() string { return Name }

// Close stops the renewal that renewTGT=true asks for, until the client needs a new ticket.
func (c *Client) Close() { c.login.stopRenewal() }

// Authenticate starts a login to the node at host:port.
func (c *Client) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	ticket, err := c.ticketFor(ctx, host)
	if err != nil {
		return nil, nil, err
	}
	s := &session{client: c, ticket: ticket}
	request, err := s.buildRequest()
	return s, request, err
}

func (c *Client) ticketFor(ctx context.Context, host string) (*hostTicket, error) {
	now := c.clock.Now()
	c.mu.Lock()
	old := c.tickets[host]
	if old != nil && old.unconfirmed.IsZero() {
		old.unconfirmed = now
	}
	accepted := old != nil && now.Sub(old.unconfirmed) < retryInterval && now.Before(old.end)
	c.mu.Unlock()
	if accepted && now.Before(old.refreshAt()) {
		return old, nil
	}
	fetched := c.fetching.DoChan(host, func() (any, error) {
		ticket, err := c.fetch(host)
		if err != nil && old != nil && now.Before(old.end) {
			c.login.logger.Warn("cannot refresh a Kerberos ticket; using the old one", "host", host, "expires", old.end, "err", err)
		}
		return ticket, err
	})
	if accepted { // a slow KDC must not delay a connection that has a valid ticket
		return old, nil
	}
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for the Kerberos KDC: %w", ctx.Err())
	case r := <-fetched:
		if r.Err == nil {
			return r.Val.(*hostTicket), nil
		}
		if old != nil && now.Before(old.end) {
			return old, nil
		}
		return nil, r.Err
	}
}

func (c *Client) fetch(host string) (*hostTicket, error) {
	name := principalHost(host)
	ticket := new(hostTicket)
	err := guard(func() (err error) {
		ticket.credential, err = c.login.serviceTicket(c.service, name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot get a Kerberos ticket for %s/%s: %w", c.service, name, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tickets[host] = ticket
	return ticket, nil
}

// principalHost returns the host part of a node's principal. Like Java, it uses the name of an IP address that has one.
func principalHost(host string) string {
	if net.ParseIP(host) != nil {
		if found, err := net.LookupAddr(host); err == nil && len(found) > 0 {
			host = found[0]
		}
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

type session struct {
	client  *Client
	ticket  *hostTicket
	auth    types.Authenticator
	context *securityContext // nil until the server has proven its identity
}

func (s *session) buildRequest() (token []byte, err error) {
	t := s.ticket
	if s.auth, err = types.NewAuthenticator(t.client.realm, t.client.name); err != nil {
		return nil, err
	}
	now := s.client.clock.Now().UTC()
	s.auth.CTime, s.auth.Cusec = now.Truncate(time.Second), now.Nanosecond()/1000
	if err := s.auth.GenerateSeqNumberAndSubKey(t.key.KeyType, len(t.key.KeyValue)); err != nil {
		return nil, err
	}
	checksum := make([]byte, checksumBytes)
	checksum[0] = 16 // the length of the channel bindings, which are zero
	binary.LittleEndian.PutUint32(checksum[flagsOffset:], gssapi.ContextFlagMutual|gssapi.ContextFlagInteg)
	s.auth.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: checksum}
	request, err := messages.NewAPReq(t.ticket, t.key, s.auth)
	if err != nil {
		return nil, err
	}
	types.SetFlag(&request.APOptions, flags.APOptionMutualRequired)
	message, err := request.Marshal()
	if err != nil {
		return nil, err
	}
	return frame(requestPrefix, message)
}

func (s *session) Challenge(message []byte) (done bool, response []byte, err error) {
	err = guard(func() error {
		if s.context == nil {
			response = []byte{}
			return s.verifyReply(message)
		}
		if err := s.context.checkLayers(message); err != nil {
			return err
		}
		done = true
		response, err = s.context.wrap(noSecurityLayer)
		return err
	})
	if err != nil {
		return false, nil, fmt.Errorf("GSSAPI: %w", err)
	}
	return done, response, nil
}

func (s *session) verifyReply(token []byte) error {
	message, err := unframe(replyPrefix, token)
	if err != nil {
		return err
	}
	var reply messages.APRep
	if reply.Unmarshal(message) != nil {
		return errors.New("the server's Kerberos reply is malformed")
	}
	var part messages.EncAPRepPart
	plain, err := decrypt(reply.EncPart, s.ticket.key, keyusage.AP_REP_ENCPART)
	if err != nil || part.Unmarshal(plain) != nil || !part.CTime.Equal(s.auth.CTime) || part.Cusec != s.auth.Cusec {
		return errors.New("the server has not proven that it holds the service's key")
	}
	s.context = &securityContext{key: s.auth.SubKey, sequence: uint64(s.auth.SeqNumber)}
	if len(part.Subkey.KeyValue) > 0 {
		s.context.key = part.Subkey
		s.context.flags = acceptorSubkey
	}
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.ticket.unconfirmed = time.Time{}
	return nil
}
