//go:build interop

package kerberos

import (
	"os"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/test/harness/testkdc"
	"weir/test/harness/testnode"
)

func TestWithKDC(t *testing.T) {
	kdc := testkdc.Start(t)
	now := clock.NewManual(time.Now())
	options := func(pairs ...string) Options {
		o := Options{Module: map[string]string{"serviceName": "kafka"}, Clock: now}
		o.Properties = map[string]string{"java.security.krb5.conf": kdc.Config}
		for i := 0; i < len(pairs); i += 2 {
			o.Module[pairs[i]] = pairs[i+1]
		}
		return o
	}
	withKeytab := func(name, path string) Options {
		return options("useKeyTab", "true", "principal", name, "keyTab", path)
	}
	serviceKeys := kdc.Add(t, "kafka/localhost")
	server := must(NewServer(withKeytab("kafka/localhost", serviceKeys)))
	connect := func(c *Client, address string) (string, error) {
		s, request, err := c.Authenticate(t.Context(), address)
		if err != nil {
			return "", err
		}
		return converse(server, s.Challenge, request, unchanged)
	}
	expect := func(c *Client, want string) {
		t.Helper()
		if got, err := connect(c, "LocalHost:9092"); got != want || err != nil {
			t.Fatalf("logged in as %q, want %s: %v", got, want, err)
		}
	}

	for _, kind := range []string{"aes256-cts", "aes128-cts", "aes256-sha2", "aes128-sha2"} {
		expect(must(NewClient(withKeytab(kind, kdc.Add(t, kind, "+requires_preauth", "-e", kind+":normal")))), kind)
	}
	aliceKeys := kdc.Add(t, "alice")
	alice := must(NewClient(withKeytab("alice", aliceKeys)))
	expect(alice, "alice")
	if _, err := connect(alice, "unknown.test:9092"); err == nil || !strings.Contains(err.Error(), "kafka/unknown.test") {
		t.Errorf("a host without a principal: %v", err)
	}

	// Both sides get new keys and lose the old ones, without a restart.
	for name, path := range map[string]string{"kafka/localhost": serviceKeys, "alice": aliceKeys} {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		kdc.Admin(t, "ktadd", "-k", path, name)
	}
	if _, err := connect(alice, "LocalHost:9092"); err == nil {
		t.Error("a ticket for a removed key was accepted")
	}
	now.Advance(retryInterval)
	expect(alice, "alice")

	kdc.Kinit(t, "alice", aliceKeys)
	expect(must(NewClient(options("useTicketCache", "true", "ticketCache", kdc.Cache))), "alice")
	if _, err := NewClient(options("useTicketCache", "true", "ticketCache", kdc.Cache, "principal", "bob")); err == nil {
		t.Error("another user's ticket cache was used")
	}

	kdc.Kinit(t, "alice", aliceKeys, "-l", "2m", "-r", "1h")
	renewing := must(NewClient(options("useTicketCache", "true", "ticketCache", kdc.Cache, "renewTGT", "true")))
	defer renewing.Close()
	expect(renewing, "alice")
	first := must(renewing.login.readCache())
	testnode.Until(t, testnode.Patience, "the KDC's clock moves on", func() error {
		if time.Since(first.start) < 1100*time.Millisecond {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	now.Advance(first.end.Sub(now.Now()))
	if _, err := renewing.login.readCache(); err == nil {
		t.Fatal("the cache has not expired")
	}
	expect(renewing, "alice")
}
