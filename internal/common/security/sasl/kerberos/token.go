package kerberos

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// A context token starts with the OID of Kerberos 5 and the kind of message (RFC 4121, section 4.1).
const (
	kerberosOID   = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	requestPrefix = kerberosOID + "\x01\x00"
	replyPrefix   = kerberosOID + "\x02\x00"
)

// The authenticator's checksum holds the flags of the context (RFC 4121, section 4.1.1).
const (
	checksumBytes = 24
	flagsOffset   = 20
)

// The flags of a wrap token (RFC 4121, section 4.2.2).
const (
	sentByAcceptor = 1 << iota
	sealed
	acceptorSubkey
)

// noSecurityLayer is the only choice of RFC 4752 that Kafka's protocol has: no layer, and so no buffer size.
const noSecurityLayer = "\x01\x00\x00\x00"

func frame(prefix string, message []byte) ([]byte, error) {
	return asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(prefix), message...)})
}

func unframe(prefix string, token []byte) ([]byte, error) {
	var outer asn1.RawValue
	rest, err := asn1.Unmarshal(token, &outer)
	message, ok := bytes.CutPrefix(outer.Bytes, []byte(prefix))
	if err != nil || len(rest) > 0 || outer.Class != asn1.ClassApplication || outer.Tag != 0 || !ok {
		return nil, errors.New("the message is not the expected Kerberos 5 token")
	}
	return message, nil
}

// securityContext signs and checks the messages that follow the authentication.
type securityContext struct {
	key      types.EncryptionKey
	flags    byte // of the tokens that this side sends
	sequence uint64
}

func usage(flags byte) uint32 {
	if flags&sentByAcceptor != 0 {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

func (c *securityContext) wrap(payload string) ([]byte, error) {
	token := gssapi.WrapToken{Flags: c.flags, SndSeqNum: c.sequence, Payload: []byte(payload)}
	if err := token.SetCheckSum(c.key, usage(c.flags)); err != nil {
		return nil, err
	}
	token.EC = uint16(len(token.CheckSum))
	return token.Marshal()
}

// unwrap returns the payload of the peer's token. It ignores the sequence number, as Java does: several clients send zero.
func (c *securityContext) unwrap(message []byte) ([]byte, error) {
	if len(message) <= gssapi.HdrLen {
		return nil, errors.New("the wrap token is too short")
	}
	// Windows rotates the body, and gokrb5 does not undo that.
	header, body := message[:gssapi.HdrLen], message[gssapi.HdrLen:]
	rotation := int(binary.BigEndian.Uint16(header[6:])) % len(body)
	var token gssapi.WrapToken
	if err := token.Unmarshal(slices.Concat(header, body[rotation:], body[:rotation]), c.flags&sentByAcceptor == 0); err != nil {
		return nil, fmt.Errorf("malformed wrap token: %w", err)
	}
	if token.Flags&sealed != 0 {
		return nil, errors.New("the wrap token is encrypted, which RFC 4752 does not allow here")
	}
	if ok, _ := token.Verify(c.key, usage(token.Flags)); !ok { // gokrb5's error quotes the valid checksum
		return nil, errors.New("the wrap token has a wrong checksum")
	}
	return token.Payload, nil
}

// checkLayers checks that the peer's offer or choice includes "no security layer". An authorization id may follow;
// it is ignored, as in Kafka.
func (c *securityContext) checkLayers(message []byte) error {
	payload, err := c.unwrap(message)
	if err != nil {
		return err
	}
	if len(payload) < len(noSecurityLayer) || payload[0]&noSecurityLayer[0] == 0 {
		return errors.New("the peer requires a SASL security layer; use SASL_SSL for encryption")
	}
	return nil
}

func checkKey(key types.EncryptionKey, permitted []int32) error {
	if !slices.Contains(permitted, key.KeyType) {
		return fmt.Errorf("the session key has encryption type %d; only permitted AES types are supported", key.KeyType)
	}
	return nil
}

func decrypt(data types.EncryptedData, key types.EncryptionKey, usage uint32) (plain []byte, err error) {
	err = guard(func() error {
		plain, err = crypto.DecryptEncPart(data, key, usage)
		return err
	})
	return plain, err
}
