package config

import (
	"strings"
	"testing"
)

func TestSecuredListenersAreCheckedAgainstOtherKeys(t *testing.T) {
	const (
		base = "process.roles=broker,controller\nnode.id=1\nlisteners=A://:9092,C://:9093\ncontroller.listener.names=C\n" +
			"controller.quorum.voters=1@localhost:9093\ninter.broker.listener.name=A\nlistener.security.protocol.map="
		plain = "sasl.mechanism.inter.broker.protocol=PLAIN\n"
	)
	for _, c := range []struct {
		lines   string
		want    string
		offline bool // offline tools refuse it too
	}{
		{"A:SASL_SSL,C:SASL_SSL", "", false},
		{"A:SASL_SSL,C:SSL\n" + plain, "sasl.mechanism.inter.broker.protocol must be included in sasl.enabled.mechanisms", true},
		{"A:SASL_SSL,C:SSL\n" + plain + "listener.name.a.sasl.enabled.mechanisms=PLAIN", "", false},
		{"A:SASL_SSL,C:SSL\nlistener.name.a.sasl.enabled.mechanisms=PLAIN", "listener A does not enable GSSAPI", true},
		{"A:SSL,C:SASL_SSL\nsasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol must be included", false},
		{"A:SSL,C:SSL\n" + plain, "", false},
		{"A:SSL,C:PLAINTEXT\nssl.engine.factory.class=x.Y", "ssl.engine.factory.class=x.Y: Weir runs no Java classes", false},
		{"A:SSL,C:PLAINTEXT\nlistener.name.c.ssl.engine.factory.class=x.Y\nssl.trustmanager.algorithm=SunX509", "", false},
		{"A:PLAINTEXT,C:SSL\nlistener.name.c.ssl.trustmanager.algorithm=Spiffe", "Java", false},
		{"A:SASL_PLAINTEXT,C:PLAINTEXT\nsecurity.providers=x.Y", "Java", false},
		{"A:PLAINTEXT,C:PLAINTEXT\nsecurity.providers=x.Y\nssl.provider=BCJSSE", "", false},
	} {
		s, _, err := Load("f", []byte(base+c.lines), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Node(); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v; want %q", c.lines, err, c.want)
		}
		if s, _, err = new(Host).LoadOffline("f", []byte(base+c.lines)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Node(); (err != nil) != c.offline {
			t.Errorf("%q, offline: %v", c.lines, err)
		}
	}
}

// A release without TLS stored such values without complaint, and its data must still open.
func TestStoredTLSPluginMattersOnlyOnTLSListeners(t *testing.T) {
	for protocol, refused := range map[string]bool{"PLAINTEXT": false, "SSL": true} {
		s, _, err := Load("f", []byte("process.roles=broker\nnode.id=1\nlisteners=A://:9092\ninter.broker.listener.name=A\n"+
			"controller.listener.names=C\ncontroller.quorum.voters=2@h:9093\nlistener.security.protocol.map=C:PLAINTEXT,A:"+protocol), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"ssl.provider", "listener.name.a.ssl.engine.factory.class"} {
			stored := map[string]string{key: "x.Y"}
			if err := CheckPlugins(stored); err != nil {
				t.Fatal(err)
			}
			if err := NewEffective(s, nil, stored).CheckSecurityPlugins(); (err != nil) != refused {
				t.Errorf("%s on %s: %v", key, protocol, err)
			}
		}
	}
}
