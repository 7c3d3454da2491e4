package config

import "testing"

func TestForListener(t *testing.T) {
	s, _, err := Load("f", []byte("process.roles=broker\nnode.id=1\nssl.keystore.location=/all\nssl.client.auth=required\n"+
		"listener.name.outside.ssl.keystore.location=/outside\nlistener.name.outside.plain.sasl.jaas.config=x;\n"+
		"listener.name.inside.ssl.client.auth=none\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := NewEffective(s, nil, nil).ForListener("OUTSIDE")
	for key, want := range map[string]string{
		"ssl.keystore.location": "/outside", "ssl.client.auth": "required", "plain.sasl.jaas.config": "x;",
		"listener.name.inside.ssl.client.auth": "", "ssl.keystore.type": "",
	} {
		if got[key] != want {
			t.Errorf("%s is %q, want %q", key, got[key], want)
		}
	}
}
