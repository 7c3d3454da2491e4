package haproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short/shorttest"
)

func lookUpExample(_ context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	if ip := map[string]string{"node1": "192.0.2.1", "node2": "192.0.2.2", "proxy": "192.0.2.9"}[host]; ip != "" {
		return []string{ip}, nil
	}
	return nil, errors.New("no such host")
}

// renderExample returns the output or the error for two brokers, after a replacement in their settings. # is a broker's id.
func renderExample(t *testing.T, o Options, from, to string) string {
	var brokers []broker
	for _, id := range []int32{1, 2} {
		settings := client.ConfigValues{
			"listeners":                      "PLAINTEXT://:9092, QUORUM://:9093, apps://0.0.0.0:9094",
			"advertised.listeners":           "PLAINTEXT://node#:9092,APPS://proxy:1909#",
			"controller.listener.names":      "QUORUM",
			"security.inter.broker.protocol": "PLAINTEXT",
			"weir.metrics.listener":          ":9404",
		}
		for key, value := range settings {
			settings[key] = strings.ReplaceAll(strings.ReplaceAll(value, from, to), "#", fmt.Sprint(id))
		}
		brokers = append(brokers, broker{id, settings})
	}
	routes, err := planRoutes(brokers, o)
	if err == nil {
		err = checkAddresses(t.Context(), routes, lookUpExample)
	}
	if err != nil {
		return err.Error()
	}
	return Render(routes)
}

func TestSettings(t *testing.T) {
	for _, c := range []struct {
		options        Options
		from, to, want string
	}{
		{want: `
listen weir-proxy-19092
  bind proxy:19092
  server broker2 node2:9094 check addr node2 port 9404 on-marked-up shutdown-backup-sessions
  server broker1 node1:9094 backup track weir-proxy-19091/broker1
  server unchecked node2:9094 backup
`},
		{from: "0.0.0.0", to: "[::]", want: "broker1 node1:9094 check"},
		{from: "0.0.0.0", to: "[2001:db8::#]", want: "[2001:db8::1]:9094 check addr [2001:db8::1] port"},
		{from: ":9094", to: ":9094,PROXY://:9095", want: `add the listener "PROXY"`},
		{from: "proxy", to: "127.0.0.1", want: "bind 127.0.0.1:19091"},
		{options: Options{Bind: "::", Listener: "apps"}, from: "proxy", to: "outside", want: "bind [::]:19091"},

		{options: Options{Listener: "plaintext"}, want: "must bypass the proxy"},
		{options: Options{Listener: "quorum"}, want: "must bypass the proxy"},
		{from: ", apps://0.0.0.0:9094", want: "needs a listener of its own"},
		{from: ":9094", to: ":9094,MORE://:9095", want: `["APPS" "MORE"] with --listener`},
		{from: ",APPS://proxy:1909#", want: `add the listener "APPS" to advertised.listeners`},
		{from: ":9404", want: "broker 2: the proxy needs a health check"},
		{from: ":9404", to: "127.0.0.1:9404", want: `set its host to "node1"`},
		{from: ":9404", to: ":0", want: "no fixed port"},
		{from: "node#", want: "in listeners names no host"},
		{from: "proxy", to: "[::]", want: "in advertised.listeners names no host"},
		{from: "proxy", to: "typo", want: "unless typo resolves"},
		{from: "proxy:1909#", to: "192.0.2.#:9094", want: "a broker's own address"},
		{from: "1909#", to: "19090", want: "brokers 1 and 2 would share proxy:19090"},
		{from: "proxy", to: "proxy\n  daemon", want: `"proxy\n  daemon"; set a plain host name`},
		{from: "node#", to: "${HOME}", want: "set a plain host name"},
		{from: ":9404", to: "[fe80::1%eth0]:9404", want: "without a zone"},
	} {
		if got := renderExample(t, c.options, c.from, c.to); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got\n%s", c, got)
		}
	}
}

func TestCertificateNames(t *testing.T) {
	server := httptest.NewUnstartedServer(nil) // its certificate covers example.com
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	server.StartTLS()
	defer server.Close()
	address, err := parseAddress("", server.Listener.Addr().String(), "")
	if err != nil {
		t.Fatal(err)
	}
	expect := func(secondHost string, wantCode int, want string) {
		t.Helper()
		got, code := shorttest.Run(t.Context(), nil, t.Output(), func(ctx context.Context, e *cli.Env) error {
			return probeBrokers(ctx, e, []Route{
				{Broker: 1, Advertised: config.HostPort{Host: "example.com"}, Target: address, Health: address, TLS: true},
				{Broker: 2, Advertised: config.HostPort{Host: secondHost}, Target: address, Health: address, TLS: true},
			})
		})
		if code != wantCode || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("exit code %d and %q, want %d and %q", code, got, wantCode, want)
		}
	}
	expect("example.com", 0, "")
	expect("second.test", 1, "broker 1: add second.test to its certificate")
	server.Close()
	expect("example.com", 0, "hint: broker 2 was not checked")
}
