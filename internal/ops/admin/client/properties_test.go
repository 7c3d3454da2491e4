package client

import (
	"crypto/tls"
	"encoding/pem"
	"net/http/httptest"
	"testing"
)

func TestUnresolvedReferenceKeepsItsText(t *testing.T) {
	t.Setenv("WEIR_TEST_ID", "resolved")
	p, err := Load("", []string{
		"config.providers=env,vault", "config.providers.vault.class=com.example.Vault", "registry.password=${vault:key}",
		"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider", "client.id=${env:WEIR_TEST_ID}",
	})
	if err != nil || p["registry.password"] != "${vault:key}" || p["client.id"] != "resolved" {
		t.Error(p, err)
	}
}

func TestChainIsVerifiedWithoutHostName(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	for name, c := range map[string]struct {
		algorithm, trusted string
		accepted           bool
	}{
		"name unchecked":    {"", authority, true},
		"name checked":      {"https", authority, false},
		"foreign authority": {"", "", false},
	} {
		conf, err := Properties{"ssl.endpoint.identification.algorithm": c.algorithm, "ssl.truststore.certificates": c.trusted}.tls()
		if err != nil {
			t.Fatal(err)
		}
		conf.ServerName = "other.invalid"
		conn, err := tls.Dial("tcp", server.Listener.Addr().String(), conf)
		if err == nil {
			_ = conn.Close()
		}
		if (err == nil) != c.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}
