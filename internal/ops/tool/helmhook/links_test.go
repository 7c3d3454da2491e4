package helmhook

import "testing"

func TestLinks(t *testing.T) {
	const (
		plain = "listeners=PLAINTEXT://:9092\n"
		both  = "listeners=PLAINTEXT://:9092, SSL://:9094\n"
		tls   = "security.inter.broker.protocol=SSL\n"
		sasl  = "listeners=A://:9092\ninter.broker.listener.name=a\nlistener.security.protocol.map=A:SASL_SSL\n"
	)
	for _, c := range []struct {
		from, to string
		ok       bool
	}{
		{plain, both, true},
		{both, both + tls, true},
		{both + tls, "listeners=${env:SECURE}\n" + tls, true},
		{plain, both + tls, false},
		{both + tls, plain, false},
		{plain, plain + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", true},
		{plain, plain + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL", false},
		{sasl, sasl + "sasl.enabled.mechanisms=GSSAPI,PLAIN", true},
		{sasl, sasl + "sasl.enabled.mechanisms=GSSAPI,PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN", false},
	} {
		parse := func(text string) settings {
			s, err := parseSettings(text, func(name string) string { return map[string]string{"SECURE": "SSL://:9094"}[name] })
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		if err := checkLinks("weir-0", parse(c.from), parse(c.to)); (err == nil) != c.ok {
			t.Errorf("from %q to %q: %v", c.from, c.to, err)
		}
	}
}
