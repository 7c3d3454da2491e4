package kerberos

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// strictKDC responds as Apache Directory Server 2.0.0-M24 does. It closes the connection at an empty list of
// pre-authentication data, and refuses a request for a service ticket that names a SHA-2 type.
type strictKDC struct {
	*realm

	mu         sync.Mutex
	sessionKey types.EncryptionKey
	offers     [][]int32 // of the requests for service tickets
}

const kdcKeyType = etypeID.AES128_CTS_HMAC_SHA1_96

func startStrictKDC(t *testing.T, defaults string) (*strictKDC, *Client) {
	k := &strictKDC{realm: newRealm(t)}
	if err := k.keys.AddEntry("krbtgt/A.TEST", "A.TEST", "password", k.clock.Now(), 1, kdcKeyType); err != nil {
		t.Fatal(err)
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	go k.serve(listener)
	conf := fmt.Sprintf("[libdefaults]\ndefault_realm=A.TEST\ndns_lookup_kdc=no\nudp_preference_limit=1\n%s\n"+
		"[realms]\nA.TEST={\nkdc=%s\n}", defaults, listener.Addr())
	o := k.options
	o.Module["serviceName"] = "kafka"
	o.Properties = map[string]string{"java.security.krb5.conf": writeFile(t, t.TempDir(), "conf", []byte(conf))}
	return k, must(NewClient(o))
}

func (k *strictKDC) serve(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		var size uint32
		binary.Read(conn, binary.BigEndian, &size)
		request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
		if response := k.respond(request); response != nil {
			conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...))
		}
		conn.Close()
	}
}

func (k *strictKDC) respond(request []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	var first messages.ASReq
	if first.Unmarshal(request) == nil {
		if first.PAData != nil && len(first.PAData) == 0 {
			return nil
		}
		key, _, _ := k.keys.GetEncryptionKey(first.ReqBody.CName, "A.TEST", 1, kdcKeyType)
		reply := messages.ASRep{KDCRepFields: k.grant(first.ReqBody, msgtype.KRB_AS_REP, key, keyusage.AS_REP_ENCPART)}
		return must(reply.Marshal())
	}
	var second messages.TGSReq
	if second.Unmarshal(request) != nil {
		return nil
	}
	body := second.ReqBody
	k.offers = append(k.offers, body.EType)
	if slices.Max(body.EType) > etypeID.AES256_CTS_HMAC_SHA1_96 {
		return refuse(body, errorcode.KRB_AP_ERR_MODIFIED)
	}
	if body.SName.PrincipalNameString() != "kafka/host" {
		return refuse(body, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN)
	}
	fields := k.grant(body, msgtype.KRB_TGS_REP, k.sessionKey, keyusage.TGS_REP_ENCPART_SESSION_KEY)
	reply := messages.TGSRep{KDCRepFields: fields}
	return must(reply.Marshal())
}

func refuse(body messages.KDCReqBody, code int32) []byte {
	refusal := messages.NewKRBError(body.SName, body.Realm, code, "")
	return must(refusal.Marshal())
}

func (k *strictKDC) grant(b messages.KDCReqBody, kind int, key types.EncryptionKey, usage uint32,
) messages.KDCRepFields {
	now := k.clock.Now().UTC()
	end := now.Add(time.Hour)
	ticket, sessionKey, err := messages.NewTicket(b.CName, b.Realm, b.SName, b.Realm, types.NewKrbFlags(), k.keys,
		kdcKeyType, 1, now, now, end, end)
	if err != nil {
		panic(err)
	}
	k.sessionKey = sessionKey
	part := messages.EncKDCRepPart{
		Key: sessionKey, Nonce: b.Nonce, Flags: types.NewKrbFlags(), SRealm: b.Realm, SName: b.SName, EndTime: end,
		AuthTime: time.Now().UTC(), // gokrb5 compares it with the system's clock
	}
	return messages.KDCRepFields{
		PVNO: iana.PVNO, MsgType: kind, CRealm: b.Realm, CName: b.CName, Ticket: ticket,
		EncPart: must(crypto.GetEncryptedData(must(part.Marshal()), key, usage, 1)),
	}
}

func TestLoginAtStrictKDC(t *testing.T) {
	for _, c := range []struct{ host, defaults, offers, wantError string }{
		{"host", "", "[[18 17 20 19] [18 17]]", ""},
		{"host", "default_tgs_enctypes=aes128-cts-hmac-sha1-96", "[[18 17 20 19] [18 17]]", ""},
		{"host", "permitted_enctypes=aes128-sha2 aes128-cts", "[[19 17] [17]]", ""},
		{"host", "permitted_enctypes=aes128-cts", "[[17]]", ""},
		{"unknown", "", "[[18 17 20 19] [18 17]]", "KDC_ERR_S_PRINCIPAL_UNKNOWN"},
		{"unknown", "permitted_enctypes=aes128-cts", "[[17]]", "KDC_ERR_S_PRINCIPAL_UNKNOWN"},
	} {
		kdc, client := startStrictKDC(t, c.defaults)
		s, request, err := client.Authenticate(t.Context(), c.host+":9092")
		if err == nil {
			_, err = converse(kdc.server, s.Challenge, request, unchanged)
		}
		if (err == nil) != (c.wantError == "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
			t.Errorf("%q: %v", c.defaults, err)
		}
		kdc.mu.Lock()
		if got := fmt.Sprint(kdc.offers); got != c.offers {
			t.Errorf("%q: the offers were %s, want %s", c.defaults, got, c.offers)
		}
		kdc.mu.Unlock()
	}
}
