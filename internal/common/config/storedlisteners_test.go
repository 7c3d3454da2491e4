package config

import (
	"slices"
	"testing"
)

func TestServedListeners(t *testing.T) {
	const file = `process.roles=broker,controller
node.id=1
listeners=IN://a:1,OUT://a:2,HIDDEN://a:3,CONTROLLER://a:4
advertised.listeners=IN://a:1,OUT://a:2
inter.broker.listener.name=IN
controller.listener.names=CONTROLLER
controller.quorum.voters=1@a:4
log.dirs=/data
listener.security.protocol.map=`
	protocols := func(name, protocol string) string {
		text := name + ":" + protocol
		for _, other := range []string{"IN", "OUT", "HIDDEN", "CONTROLLER"} {
			if other != name {
				text += "," + other + ":PLAINTEXT"
			}
		}
		return text
	}
	for _, c := range []struct {
		name, file, stored, more, want string
		unsafe                         bool
	}{
		{"HIDDEN", "PLAINTEXT", "SSL", "", "SSL", false},
		{"HIDDEN", "SASL_PLAINTEXT", "SASL_SSL", "", "SASL_SSL", false},
		{"HIDDEN", "SSL", "SASL_SSL", "", "SASL_SSL", false},
		{"HIDDEN", "SSL", "PLAINTEXT", "", "SSL", false},
		{"HIDDEN", "SASL_SSL", "SASL_PLAINTEXT", "", "SASL_SSL", false},
		{"HIDDEN", "PLAINTEXT", "SSL", KeyDynamicSecurity + "=false", "PLAINTEXT", false},
		{"OUT", "PLAINTEXT", "SSL", "", "PLAINTEXT", true},
		{"OUT", "PLAINTEXT", "SSL", KeyDynamicSecurity + "=false", "PLAINTEXT", false},
		{"OUT", "SASL_SSL", "SSL", "", "SASL_SSL", true},
		{"OUT", "SSL", "PLAINTEXT", "", "SSL", false},
		{"IN", "PLAINTEXT", "SSL", "", "PLAINTEXT", true},
		{"CONTROLLER", "PLAINTEXT", "SSL", "", "PLAINTEXT", true},
	} {
		static, _, err := Load("f", []byte(file+protocols(c.name, c.file)+"\n"+c.more), nil)
		if err != nil {
			t.Fatal(err)
		}
		node, err := static.Node()
		if err != nil {
			t.Fatal(err)
		}
		e := NewEffective(static, nil, map[string]string{protocolMap: protocols(c.name, c.stored)})
		served, conflicts, err := e.ServedListeners(node)
		unsafe := slices.ContainsFunc(conflicts, func(c ListenerConflict) bool { return c.Unsafe })
		if err != nil || find(served, c.name).Protocol != c.want || (len(conflicts) == 0) != (c.want == c.stored) || unsafe != c.unsafe {
			t.Errorf("%+v: %+v, %+v, %v", c, served, conflicts, err)
		}
		if err := e.ValidateOwn(nil, true, 1); (err == nil) != (c.want == c.file) {
			t.Errorf("%+v: the stored map can be removed if that changes no running listener: %v", c, err)
		}
	}
}

func TestStoredListenersThatDoNotFitTheFile(t *testing.T) {
	const old, protocols = "IN://a:1,CONTROLLER://a:4", "IN:PLAINTEXT,CONTROLLER:PLAINTEXT,HIDDEN:"
	static, _, err := Load("f", []byte(`process.roles=broker,controller
node.id=1
advertised.listeners=IN://a:1,NEW://a:2
inter.broker.listener.name=IN
controller.listener.names=CONTROLLER
controller.quorum.voters=1@a:4
log.dirs=/data
listeners=NEW://a:2,HIDDEN://a:3,`+old+"\n"+protocolMap+"=NEW:SSL,"+protocols+"SASL_PLAINTEXT"), nil)
	if err != nil {
		t.Fatal(err)
	}
	node, err := static.Node()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		listeners, protocol string
		restricts           bool
	}{
		{",HIDDEN://a:3", "SASL_PLAINTEXT", false},
		{",HIDDEN://a:3", "PLAINTEXT", false},
		{",HIDDEN://a:3", "SASL_SSL", true},
		{",HIDDEN://localhost:3", "SASL_PLAINTEXT", true},
		{"", "SASL_PLAINTEXT", true},
	} {
		e := NewEffective(static, nil, map[string]string{"listeners": old + c.listeners, protocolMap: protocols + c.protocol})
		if _, _, err := e.ServedListeners(node); err == nil || e.RestrictsListeners(node) != c.restricts {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestIgnoredSecurityValuesAreErrors(t *testing.T) {
	static, _, err := Load("f", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	listeners := []Listener{{Name: "A", Protocol: "SSL"}, {Name: "B", Protocol: "PLAINTEXT"}}
	for key, refused := range map[string]bool{
		"listener.name.a.ssl.truststore.location": true, "ssl.client.auth": true, "listeners": true,
		"listener.name.b.ssl.truststore.location": false, "sasl.enabled.mechanisms": false, "log.retention.ms": false,
	} {
		if err := NewEffective(static, nil, map[string]string{key: "${file:/a:b}"}).CheckIgnoredSecurity(listeners); (err != nil) != refused {
			t.Errorf("%s: %v", key, err)
		}
	}
}
