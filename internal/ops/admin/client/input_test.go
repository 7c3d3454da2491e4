package client

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/network/dropout"
	"weir/internal/ops/cli"
)

// Apache Kafka 4.3.1 accepts and refuses the same, except that it refuses empty items.
func TestAddressSpellings(t *testing.T) {
	for list, want := range map[string]string{
		"PLAINTEXT://a:1": "a:1", "sasl_ssl://A:01": "A:1", "://a:1": "a:1", "SSL://[::1]:1": "[::1]:1", "::1:1": "[::1]:1",
		"[::1%lo]:1": "[::1%lo]:1", "[a]:1": "a:1", ":1": "localhost:1", " a:1 ,, b:2 , ": "a:1 b:2",
		"http://a:1/": "", "a:1 b:2": "", "a:1;b:2": "", "a": "", "a:+1": "", "a: 1": "", "u@a:1": "", "a:65536": "",
	} {
		if got, err := addresses(list); strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v", list, got, err)
		}
	}
}

func TestUnknownSettingsAreNamedWithoutSecrets(t *testing.T) {
	text := "securty.protocol=SSL\r\nacks=1\r\nclient.id=\u201ca\u201d\r\nfoo.bar=1\r\nMIIEvQIBADAN==\r\nhunter2\r\n"
	data := []byte{0xff, 0xfe}
	for _, r := range text {
		data = append(data, byte(r), byte(r>>8))
	}
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	c, err := Connect(Options{Bootstrap: "localhost:1", Config: file, Env: &cli.Env{Stderr: &stderr}})
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	got := stderr.String()
	for _, want := range []string{"did you mean security.protocol?", "foo.bar is ignored", "client.id has a typographic quote", "ignored: 2"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
	if strings.Contains(got, "MIIE") || strings.Contains(got, "hunter2") || strings.Contains(got, " acks") {
		t.Errorf("too much is named:\n%s", got)
	}
}

func TestDialAvoidsFrozenSeedUntilItResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		thaw := make(chan struct{})
		d := newDialer(nil, []string{"frozen:1", "healthy:1"}, newWaitReporter(nil, nil), dropout.Options{Dropped: func() {}, Clock: clock.System{}})
		defer d.OnClientClosed(nil)
		d.open = func(_ context.Context, address string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() {
				defer far.Close()
				if address == "frozen:1" {
					<-thaw
				}
				if _, err := far.Read(make([]byte, 100)); err == nil {
					_, _ = far.Write(make([]byte, 4)) // a failure shows in the dial
				}
			}()
			return near, nil
		}
		dial := func(address string) error {
			conn, err := d.dial(t.Context(), "tcp", address)
			if err != nil {
				return err
			}
			return conn.Close()
		}
		start := time.Now()
		if err := dial("frozen:1"); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(start) != headStart {
			t.Errorf("frozen: %v after %v", err, time.Since(start))
		}
		close(thaw)
		synctest.Wait()
		if err := errors.Join(dial("healthy:1"), dial("frozen:1")); err != nil {
			t.Error(err)
		}
	})
}

func TestSlowResponseIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWaitReporter(&cli.Env{Stderr: io.Discard}, nil)
		b := kgo.BrokerMetadata{Host: "a", Port: 1}
		for _, c := range []struct {
			took  time.Duration
			hints int
		}{{time.Second, 0}, {time.Minute, 1}, {time.Minute, 1}} {
			w.OnBrokerWrite(b, kmsg.Metadata.Int16(), 0, 0, 0, nil)
			time.Sleep(c.took)
			w.OnBrokerE2E(b, kmsg.Metadata.Int16(), kgo.BrokerE2E{})
			time.Sleep(time.Minute)
			synctest.Wait()
			if len(w.printed) != c.hints {
				t.Errorf("after %v: %v", c.took, w.printed)
			}
		}
	})
}

func TestDoctorDoesNotRecommendItself(t *testing.T) {
	for doctor, want := range map[bool]string{
		false: "hint: waiting for the response of a:1 to a DescribeQuorum request; weir doctor examines the cluster\n",
		true:  "hint: waiting for the response of a:1 to a DescribeQuorum request\n",
	} {
		var out strings.Builder
		c, err := Open(Options{Bootstrap: "127.0.0.1:1", Env: &cli.Env{Stderr: &out}, Doctor: doctor}, Properties{})
		if err != nil {
			t.Fatal(err)
		}
		c.waits.hintRequest(requestKind{"a", 1, kmsg.DescribeQuorum})
		c.Close()
		if out.String() != want {
			t.Errorf("doctor %t: %q", doctor, out.String())
		}
	}
}
