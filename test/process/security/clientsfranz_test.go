package security

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/testkdc"
	"weir/test/harness/testnode"
)

// renewalCounter is a hook that counts the handshakes that are not the first of their connection.
type renewalCounter struct{ atomic.Int64 }

func (r *renewalCounter) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, _ error) {
	r.Add(-1)
}

func (r *renewalCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.SASLHandshake.Int16() {
		r.Add(1)
	}
}

func runFranzLogins(t *testing.T, n *loginNode, cases []loginCase) map[loginCase]loginResult {
	return runEachLogin(cases, func(c loginCase) loginResult {
		ctx, cancel := context.WithTimeout(t.Context(), 2*testnode.Patience)
		defer cancel()
		records, err := n.franzRoundTrips(ctx, c)
		if err == nil {
			return loginResult{records: records}
		}
		var alert *net.OpError
		isRefusal := errors.Is(err, kerr.SaslAuthenticationFailed) || errors.As(err, &alert) && alert.Op == "remote error"
		return loginResult{refused: isRefusal, detail: err.Error()}
	})
}

func (n *loginNode) franzRoundTrips(ctx context.Context, c loginCase) (records int64, err error) {
	topic := loginTopic("franz-go", c)
	var produceRenewals, fetchRenewals renewalCounter
	producer, err := n.franzClient(c, kgo.WithHooks(&produceRenewals), kgo.ProducerLinger(0))
	if err != nil {
		return 0, err
	}
	defer producer.Close()
	if err := producer.Ping(ctx); err != nil {
		return 0, err
	}
	consumer, err := n.franzClient(c, kgo.WithHooks(&fetchRenewals), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return 0, err
	}
	defer consumer.Close()
	for records == 0 || c.goal == goalRenews && min(produceRenewals.Load(), fetchRenewals.Load()) < 2 {
		var batch []*kgo.Record
		for i := range int64(100) {
			batch = append(batch, &kgo.Record{Topic: topic, Value: strconv.AppendInt(nil, records+i, 10)})
		}
		if err := producer.ProduceSync(ctx, batch...).FirstErr(); err != nil {
			return 0, fmt.Errorf("produce after %d renewals: %w", produceRenewals.Load(), err)
		}
		for end := records + 100; records < end; {
			fetches := consumer.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return 0, fmt.Errorf("fetch after %d renewals: %w", fetchRenewals.Load(), err)
			}
			for record := range fetches.RecordsAll() {
				if string(record.Value) != strconv.FormatInt(records, 10) {
					return 0, fmt.Errorf("record %d is %q", records, record.Value)
				}
				records++
			}
		}
		// lint: paces the load while sessions of a real node run out
		time.Sleep(20 * time.Millisecond)
	}
	return records, nil
}

func (n *loginNode) franzClient(c loginCase, opts ...kgo.Opt) (*kgo.Client, error) {
	cred := n.credential(c)
	opts = append(opts, kgo.SeedBrokers(n.addresses[c.listener()]), kgo.DisableClientMetrics())
	config := &tls.Config{RootCAs: n.Secured.CA.Pool()}
	if c.method == byCertificate {
		config.Certificates = []tls.Certificate{cred.cert.TLS()}
	} else {
		mechanism, err := n.franzMechanism(c.method, cred)
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.SASL(mechanism))
	}
	if c.tls {
		opts = append(opts, kgo.DialTLSConfig(config))
	}
	return kgo.NewClient(opts...)
}

func (n *loginNode) franzMechanism(method loginMethod, cred loginCredential) (sasl.Mechanism, error) {
	switch method {
	case byPlain:
		return plain.Auth{User: cred.user, Pass: cred.password}.AsMechanism(), nil
	case byScram256, byToken:
		return scram.Auth{User: cred.user, Pass: cred.password, IsToken: method == byToken}.AsSha256Mechanism(), nil
	case byScram512:
		return scram.Auth{User: cred.user, Pass: cred.password}.AsSha512Mechanism(), nil
	case byUnsignedJWT:
		encode := base64.RawURLEncoding.EncodeToString
		claims := fmt.Appendf(nil, `{"sub":%q,"scope":%q,"exp":%d}`, cred.user, cred.scope, time.Now().Add(time.Hour).Unix())
		return oauth.Auth{Token: encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + "."}.AsMechanism(), nil
	case bySignedJWT: // franz-go leaves it to the application to get a token
		token, err := n.issuer.sign(cred.user, cred.password)
		return oauth.Auth{Token: token}.AsMechanism(), err
	}
	config, err := krbconfig.Load(n.realm.Config)
	if err != nil {
		return nil, err
	}
	keys, err := keytab.Load(n.realm.userKeytab)
	if err != nil {
		return nil, err
	}
	client := krbclient.NewWithKeytab(cred.user, testkdc.Realm, keys, config, krbclient.DisablePAFXFAST(true))
	return kerberos.Auth{Client: client, Service: cred.service}.AsMechanismWithClose(), nil
}
