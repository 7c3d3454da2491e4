package adopt

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

const withBrokerListener = "inter.broker.listener.name=IN\nlistener.security.protocol.map=C:PLAINTEXT,IN:SASL_SSL\n"

func TestConversionAsksForTheControllersLogin(t *testing.T) {
	for lines, want := range map[string]string{
		"":                 "IN:SASL_SSL",
		withBrokerListener: keyPeerMechanism + "=PLAIN",

		withBrokerListener + keyPeerMechanism + "=PLAIN": "",
	} {
		b := newStoppedBroker()
		b.export.Settings = map[string]string{
			"inter.broker.listener.name": "in", "listener.security.protocol.map": "OUT:SSL, in:SASL_SSL", keyPeerMechanism: "PLAIN",
		}
		fsys, e := b.build(t)
		r := runConvert(t, fsys, controllerFile+lines, e)
		if requireDone(t, r); want != "" {
			requireFinding(t, r, "risk: "+want)
		} else if strings.Contains(fmt.Sprint(r.findings), titleNoLogin) {
			t.Errorf("a complete file gets %v", r.findings)
		}
	}
}

func TestCheckAsksForTheControllersLogin(t *testing.T) {
	const plaintext, ssl, saslSSL, risk = 0, 1, 3, "risk: " + titleNoLogin + ": "
	for _, c := range []struct {
		file     string
		protocol int16
		load     error
		want     []string
	}{
		{controllerFile, plaintext, nil, nil},
		{brokerFile, ssl, nil, nil},
		{controllerFile, saslSSL, nil, []string{risk + "brokers listen on IN:SASL_SSL"}},
		{controllerFile + withBrokerListener, ssl, nil, []string{risk + "brokers listen on IN:SSL"}},
		{controllerFile + withBrokerListener, saslSSL, errors.New("no JAAS entry"), []string{risk + "no JAAS entry"}},
		{controllerFile + withBrokerListener, saslSSL, nil, nil},
	} {
		d := image.NewDelta(image.New())
		must(t, d.Replay(records.Versioned{Record: &records.RegisterBrokerRecord{
			BrokerID: 1, EndPoints: []records.RegisterBrokerRecordEndPoint{{Name: "IN", SecurityProtocol: c.protocol}},
		}}))
		n := loadNode(t, nil, c.file)
		n.LoadBrokerLogin = func() error { return c.load }
		var r Report
		r.checkLoginAtRegistered(n, d.Image())
		requireFindings(t, &r, c.want...)
	}
}

func TestCheckNamesStoredSuperUsersAndRevocation(t *testing.T) {
	d := image.NewDelta(image.New())
	must(t, d.Replay(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, keySuperUsers, new("User:a"))))
	must(t, d.Replay(records.Versioned{Record: &records.UserScramCredentialRecord{Name: "a", Mechanism: 1}}))
	var r Report
	r.checkBrokerConfigs(loadNode(t, nil, controllerFile), d.Image())
	requireFinding(t, &r, "advice: rotate a password")
	requireFinding(t, &r, "risk: super.users: check the file's value")
}
