package kerberos

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/names"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// Server accepts tickets for one service principal. It never contacts the KDC.
type Server struct {
	keytab  *keytabFile
	conf    *config.Config
	rules   *names.KerberosRules
	replays *ReplayCache
	clock   clock.Clock
}

// NewServer checks the settings, krb5.conf and the keytab.
func NewServer(o Options) (*Server, error) {
	if err := o.checkKeytabOptions(); err != nil {
		return nil, err
	}
	conf, err := loadConfig(o.Properties)
	if err != nil {
		return nil, err
	}
	s := &Server{conf: conf, replays: cmp.Or(o.Replays, new(ReplayCache)), clock: o.Clock}
	if s.keytab, err = newKeytabFile(o, conf); err != nil {
		return nil, err
	}
	const key = "sasl.kerberos.principal.to.local.rules"
	if s.rules, err = names.ParseKerberosRules(cmp.Or(o.Settings[key], "DEFAULT"), conf.LibDefaults.DefaultRealm); err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return s, nil
}

// Name returns GSSAPI.
func (*Server) Name() string { return Name }

// Begin starts one authentication.
func (s *Server) Begin() sasl.Exchange {
	e := &exchange{server: s}
	e.next = e.acceptRequest
	return e
}

type exchange struct {
	server  *Server
	next    func(message []byte) (sasl.Result, error)
	context securityContext
	user    principal.Principal
}

func (e *exchange) Step(_ context.Context, message []byte) (result sasl.Result, err error) {
	step := e.next
	e.next = func([]byte) (sasl.Result, error) { return sasl.Result{}, errors.New("the exchange has ended") }
	err = guard(func() error {
		result, err = step(message)
		return err
	})
	if err != nil {
		return sasl.Result{}, &sasl.Refusal{Reason: err.Error()}
	}
	return result, nil
}

func (e *exchange) acceptRequest(message []byte) (sasl.Result, error) {
	ticket, auth, err := e.server.verify(message)
	if err != nil {
		return sasl.Result{}, err
	}
	if e.user, err = e.server.mapName(identity{ticket.CName, ticket.CRealm}); err != nil {
		return sasl.Result{}, err
	}
	e.context = securityContext{key: ticket.Key, flags: sentByAcceptor, sequence: uint64(uint32(auth.SeqNumber))}
	if len(auth.SubKey.KeyValue) > 0 {
		e.context.key = auth.SubKey
	}
	if err := checkKey(e.context.key, e.server.keytab.permitted); err != nil {
		return sasl.Result{}, err
	}
	if binary.LittleEndian.Uint32(auth.Cksum.Checksum[flagsOffset:])&gssapi.ContextFlagMutual == 0 {
		return e.offerLayers(nil)
	}
	// A fresh key makes the rest of this exchange useless on another connection.
	e.context.key.KeyValue = make([]byte, len(e.context.key.KeyValue))
	rand.Read(e.context.key.KeyValue)
	e.context.flags |= acceptorSubkey
	e.context.sequence = 1
	reply, err := buildReply(ticket.Key, messages.EncAPRepPart{CTime: auth.CTime, Cusec: auth.Cusec, Subkey: e.context.key, SequenceNumber: 1})
	if err != nil {
		return sasl.Result{}, err
	}
	e.next = e.offerLayers
	return sasl.Result{Reply: reply}, nil
}

func (e *exchange) offerLayers(message []byte) (sasl.Result, error) {
	if len(message) > 0 {
		return sasl.Result{}, errors.New("the response to the server's Kerberos reply is not empty")
	}
	offer, err := e.context.wrap(noSecurityLayer)
	if err != nil {
		return sasl.Result{}, err
	}
	e.next = e.acceptLayer
	return sasl.Result{Reply: offer}, nil
}

func (e *exchange) acceptLayer(message []byte) (sasl.Result, error) {
	if err := e.context.checkLayers(message); err != nil {
		return sasl.Result{}, err
	}
	return sasl.Result{Done: true, Principal: e.user}, nil
}

// verify checks an AP-REQ (RFC 4120, section 3.2.3). gokrb5's own check does not compare the client's realms.
func (s *Server) verify(token []byte) (*messages.EncTicketPart, *types.Authenticator, error) {
	message, err := unframe(requestPrefix, token)
	if err != nil {
		return nil, nil, err
	}
	var request messages.APReq
	if request.Unmarshal(message) != nil {
		return nil, nil, errors.New("the Kerberos request is malformed")
	}
	ticket, err := s.openTicket(request.Ticket)
	if err != nil {
		return nil, nil, err
	}
	client := identity{ticket.CName, ticket.CRealm}
	var auth types.Authenticator
	plain, err := decrypt(request.EncryptedAuthenticator, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR)
	if err != nil || auth.Unmarshal(plain) != nil {
		return nil, nil, fmt.Errorf("%s: the authenticator does not belong to the ticket", client)
	}
	now, skew := s.clock.Now(), s.conf.LibDefaults.Clockskew
	switch offset := now.Sub(auth.CTime).Abs(); {
	case !client.equal(identity{auth.CName, auth.CRealm}):
		err = errors.New("the authenticator names another client than the ticket")
	case auth.Cksum.CksumType != chksumtype.GSSAPI || len(auth.Cksum.Checksum) < checksumBytes:
		err = errors.New("the authenticator has no GSSAPI checksum")
	case offset > skew:
		err = fmt.Errorf("the client's clock differs by %s, more than the clockskew of %s", offset.Round(time.Second), skew)
	case ticket.Flags.At(flags.Invalid) != 0 || ticket.StartTime.Sub(now) > skew:
		err = errors.New("the ticket is not valid yet")
	case now.Sub(ticket.EndTime) > skew:
		err = fmt.Errorf("the ticket expired at %s", ticket.EndTime.Format(time.RFC3339))
	default:
		err = s.replays.add(client.String(), request.EncryptedAuthenticator.Cipher, now, skew)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", client, err)
	}
	return ticket, &auth, nil
}

// openTicket tries every key of the ticket's type: the version numbers of keytab and KDC often differ under Active Directory.
func (s *Server) openTicket(t messages.Ticket) (*messages.EncTicketPart, error) {
	keys, err := s.keytab.read()
	if err != nil {
		return nil, err
	}
	for _, e := range keys.Entries {
		if e.Key.KeyType != t.EncPart.EType {
			continue
		}
		if plain, err := decrypt(t.EncPart, e.Key, keyusage.KDC_REP_TICKET); err == nil {
			var ticket messages.EncTicketPart
			if ticket.Unmarshal(plain) != nil {
				return nil, errors.New("the ticket is malformed")
			}
			return &ticket, checkKey(ticket.Key, s.keytab.permitted)
		}
	}
	return nil, fmt.Errorf("no key of %s opens the ticket for %.200q (key version %d, encryption type %d)",
		s.keytab.owner, identity{t.SName, t.Realm}, t.EncPart.KVNO, t.EncPart.EType)
}

func (s *Server) mapName(client identity) (principal.Principal, error) {
	// With a separator inside a part, the text would be that of another principal.
	ambiguous := func(part string) bool { return part == "" || strings.ContainsAny(part, "/@") }
	if slices.ContainsFunc(client.name.NameString, ambiguous) || ambiguous(client.realm) {
		return principal.Principal{}, fmt.Errorf("%q is not of the form name@REALM or name/host@REALM", client)
	}
	name, err := s.rules.Apply(client.String())
	if err != nil {
		return principal.Principal{}, err
	}
	return principal.User(name), nil
}

// buildReply returns the token of an AP-REP, which gokrb5 can only read.
func buildReply(sessionKey types.EncryptionKey, part messages.EncAPRepPart) ([]byte, error) {
	part.CTime = part.CTime.UTC()
	plain, err := asn1.MarshalWithParams(part, "application,explicit,tag:27")
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(plain, sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply := messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted}
	message, err := asn1.MarshalWithParams(reply, "application,explicit,tag:15")
	if err != nil {
		return nil, err
	}
	return frame(replyPrefix, message)
}
