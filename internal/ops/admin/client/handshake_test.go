package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/cli"
)

func TestHintsNameTheSecuritySetting(t *testing.T) {
	for _, c := range []struct {
		err   error
		props Properties
		want  string
	}{
		{&kgo.ErrFirstReadEOF{}, nil, "security.protocol=PLAINTEXT"},
		{&kgo.ErrFirstReadEOF{}, Properties{"security.protocol": "SSL"}, "security.protocol=SSL"},
		{&kgo.ErrFirstReadEOF{}, nil, "docker run -p"},
		{io.EOF, Properties{"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER"}, "provider's keys"},
		{kerr.UnsupportedSaslMechanism, Properties{"sasl.mechanism": "PLAIN"}, "sasl.mechanism is PLAIN"},
		{kerr.SaslAuthenticationFailed, nil, "sasl.jaas.config"},
		{kerr.SaslAuthenticationFailed, Properties{"sasl.jaas.config": "password=“x”"}, "typographic quotes"},
		{&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}, nil, "ssl.truststore.location"},
	} {
		f, ok := errors.AsType[*cli.Failure]((&Client{Props: c.props, waits: newWaitReporter(nil, nil)}).Explain("call", fmt.Errorf("dial: %w", c.err)))
		if !ok || !strings.Contains(f.Hint, c.want) || !errors.Is(f, c.err) {
			t.Errorf("%v: %#v", c.err, f)
		}
	}
}

func TestRejectedLoginEndsOnlyAConsumerThatNeverConnected(t *testing.T) {
	for served, want := range map[bool]error{false: kerr.SaslAuthenticationFailed, true: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			w := newConnectWarning(&cli.Env{Stderr: io.Discard}, nil)
			if served {
				w.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.Metadata.Int16(), 1, 0, 0, nil)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			f := w.poll(ctx, func(ctx context.Context) kgo.Fetches {
				w.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, kerr.SaslAuthenticationFailed)
				<-ctx.Done()
				return kgo.NewErrFetch(ctx.Err())
			})
			if !errors.Is(f.Err0(), want) || served != (ctx.Err() != nil) {
				t.Errorf("served %v: %v", served, f.Err0())
			}
		})
	}
}

func TestMissingSASLIsReported(t *testing.T) {
	var out strings.Builder
	w := newConnectWarning(&cli.Env{Stderr: &out}, Properties{"security.protocol": "SSL"})
	w.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.ApiVersions.Int16(), 1, 0, 0, nil)
	w.OnBrokerRead(kgo.BrokerMetadata{}, kmsg.Metadata.Int16(), 0, 0, 0, io.EOF)
	if !strings.Contains(out.String(), "security.protocol=SSL") {
		t.Error(out.String())
	}
}

func TestProducersRetryWhenAStoppingBrokerClosesANewConnection(t *testing.T) {
	p, err := NewProducer(&cli.Env{Stderr: io.Discard}, Options{Bootstrap: "127.0.0.1:1"}, Properties{})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Client.Close()
	if Library(p.Client).OptValue(kgo.AlwaysRetryEOF) != true {
		t.Error("it fails the records")
	}
}
