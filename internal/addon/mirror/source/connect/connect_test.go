package connect

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/testcert"
	"weir/internal/common/security/tlsconfig"
)

// broker is a source that takes the PLAIN password "right".
type broker struct {
	tls *tls.Config
	// raw makes it Kafka 0.11, whose SASL tokens have no headers and which knows only ApiVersions v1.
	raw      bool
	metadata *kmsg.MetadataResponse
}

func (b *broker) serve(c net.Conn) {
	defer c.Close()
	if b.tls != nil {
		c = tls.Server(c, b.tls)
	}
	for token := false; ; {
		var size [4]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		io.ReadFull(c, frame)
		if token {
			if token = false; string(frame) != "\x00link\x00right" {
				return
			}
			c.Write(make([]byte, 4))
			continue
		}
		h, body, _ := wire.ParseHeader(frame)
		req, _ := wire.ReadRequest(h, body)
		token = b.raw && req.Key() == int16(kmsg.SASLHandshake)
		c.Write(wire.AppendResponse(nil, h, b.respond(req)))
	}
}

func (b *broker) respond(req kmsg.Request) kmsg.Response {
	res := req.ResponseKind()
	switch r := res.(type) {
	case *kmsg.ApiVersionsResponse:
		r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: 3, MaxVersion: 12}, {ApiKey: 17, MaxVersion: 1}, {ApiKey: 36, MaxVersion: 1}}
		if b.raw && r.Version > 1 {
			return &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code}
		} else if b.raw {
			r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: 3, MaxVersion: 4}, {ApiKey: 17}}
		}
	case *kmsg.SASLAuthenticateResponse:
		if string(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes) != "\x00link\x00right" {
			r.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
	case *kmsg.MetadataResponse:
		if b.metadata != nil {
			return b.metadata
		}
	}
	return res
}

// start returns the address of the broker, on a loopback port of its own.
func (b *broker) start(t *testing.T) source.Endpoint {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go b.serve(c)
		}
	}()
	return source.Endpoint{Address: l.Addr().String()}
}

func options() Options { return Options{Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler)} }

func ask(dial source.Dialer, to source.Endpoint) error {
	conn, err := dial(context.Background(), to)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do(context.Background(), source.NewMetadataRequest(nil))
	return err
}

func mustDialer(t *testing.T, properties map[string]string, o Options) source.Dialer {
	t.Helper()
	dial, err := NewDialer(properties, o)
	if err != nil {
		t.Fatal(err)
	}
	return dial
}

func plain(password string) map[string]string {
	return map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="link" password="` + password + `";`,
	}
}

func TestLogsInToOldAndNewBrokers(t *testing.T) {
	for _, raw := range []bool{false, true} {
		to := (&broker{raw: raw}).start(t)
		for _, to.Bulk = range []bool{false, true} {
			if err := ask(mustDialer(t, plain("right"), options()), to); err != nil {
				t.Errorf("raw %v: %v", raw, err)
			}
			if err := ask(mustDialer(t, plain("s3cret"), options()), to); !errors.Is(err, source.ErrLogin) || strings.Contains(err.Error(), "s3cret") {
				t.Errorf("raw %v, wrong password: %v", raw, err)
			}
		}
	}
}

func mutualTLS(ca *testcert.CA) *broker {
	return &broker{tls: &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(testcert.Spec{Name: "source"}).TLS()}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert,
	}}
}

func TestInlineStoresNeedNoFiles(t *testing.T) {
	ca := testcert.NewCA(t, "source")
	to := mutualTLS(ca).start(t)
	for _, format := range []testcert.Format{testcert.PEM, testcert.PKCS12, testcert.JKS} {
		files := ca.Settings(format, testcert.Spec{Name: "link"})
		files["security.protocol"] = "SSL"
		inline, err := tlsconfig.Inline(files)
		if err != nil {
			t.Fatal(err)
		}
		if err := ask(mustDialer(t, inline, options()), to); err != nil || inline["ssl.truststore.location"] != "" {
			t.Errorf("%s: %v", format, err)
		}
	}
	if err := ask(mustDialer(t, map[string]string{"security.protocol": "SSL"}, options()), to); !errors.Is(err, source.ErrTLS) {
		t.Errorf("without the authority: %v", err)
	}
}

func TestReadsARenewedKeystore(t *testing.T) {
	ca, o := testcert.NewCA(t, "source"), options()
	to := mutualTLS(ca).start(t)
	properties := testcert.NewCA(t, "other").Issue(testcert.Spec{Name: "link"}).Keystore(testcert.PKCS12)
	maps.Copy(properties, ca.Truststore(testcert.PEM))
	properties["security.protocol"], o.CredentialsDir = "SSL", filepath.Dir(properties[keyKeystore])
	dial := mustDialer(t, properties, o)
	if err := os.WriteFile(properties[keyKeystore], ca.Issue(testcert.Spec{Name: "link"}).KeystoreBytes(testcert.PKCS12), 0o600); err != nil {
		t.Fatal(err)
	}
	if first, second := ask(dial, to), ask(dial, to); first == nil || second != nil {
		t.Fatalf("with the old key: %v; then: %v", first, second)
	}
}

func TestNeverUsesTheBrokersCredentials(t *testing.T) {
	own, o := t.TempDir(), options()
	o.CredentialsDir = own + "/links"
	o.JavaProperties = map[string]string{jaas.FileProperty: own + "/jaas.conf"}
	if err := os.WriteFile(own+"/jaas.conf", []byte("KafkaClient { "+plain("right")["sasl.jaas.config"]+" };"), 0o600); err != nil {
		t.Fatal(err)
	}
	const (
		kerberos = "com.sun.security.auth.module.Krb5LoginModule required serviceName=kafka principal=broker "
		endpoint = "sasl.oauthbearer.token.endpoint.url"
		dirKey   = "weir.mirror.credentials.dir"
	)
	for name, c := range map[string]struct {
		settings []string
		want     string
	}{
		"JAAS file":     {[]string{"sasl.mechanism", "PLAIN"}, "no username"},
		"keystore":      {[]string{"security.protocol", "SSL", keyKeystore, own + "/key.pem"}, dirKey},
		"parent":        {[]string{"security.protocol", "SSL", keyKeystore, own + "/links/../key.pem"}, dirKey},
		"sibling":       {[]string{"security.protocol", "SSL", keyKeystore, own + "/links2/key.pem"}, dirKey},
		"keytab":        {[]string{"sasl.jaas.config", kerberos + `useKeyTab=true keyTab="` + own + `/keytab";`}, dirKey},
		"default cache": {[]string{"sasl.jaas.config", kerberos + "useTicketCache=true;"}, dirKey},
		"token":         {[]string{"sasl.mechanism", "OAUTHBEARER", endpoint, "file://" + own + "/token"}, dirKey},
		"assertion":     {[]string{"sasl.mechanism", "OAUTHBEARER", endpoint, "https://issuer.invalid", "sasl.oauthbearer.assertion.file", own + "/jwt"}, dirKey},
		"issuer's TLS":  {[]string{"sasl.mechanism", "OAUTHBEARER", endpoint, "https://issuer.invalid", keyKeystore, own + "/key.pem"}, dirKey},
		"protocol":      {[]string{"security.protocol", "TLS"}, "it can be"},
	} {
		properties := map[string]string{"security.protocol": "SASL_PLAINTEXT"}
		for i := 0; i < len(c.settings); i += 2 {
			properties[c.settings[i]] = c.settings[i+1]
		}
		if _, err := NewDialer(properties, o); !errors.Is(err, source.ErrSettings) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRefusesAResponseThatIsHugeInMemory(t *testing.T) {
	huge := &kmsg.MetadataResponse{Version: 12}
	huge.UnknownTags.Set(9, make([]byte, 5<<20))
	err := ask(mustDialer(t, nil, options()), (&broker{metadata: huge}).start(t))
	if err == nil || !strings.Contains(err.Error(), "would take more than") {
		t.Fatal(err)
	}
}
