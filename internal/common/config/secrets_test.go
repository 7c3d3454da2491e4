package config

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const secretsBase = declareProviders + "process.roles=broker,controller\nnode.id=1\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n" +
	"controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n"

// allOutput returns every error, warning and DescribeConfigs row that a configuration causes.
func allOutput(t *testing.T, lines string, overrides []string, dynamic map[string]string) string {
	t.Helper()
	text := []byte(secretsBase + lines)
	_, offlineWarnings, offlineErr := testHost().LoadOffline("f", text)
	_, clientErr := Properties("f", lines)
	s, warnings, err := testHost().Load("f", text, overrides)
	out := fmt.Sprint(offlineWarnings, offlineErr, clientErr, warnings, err)
	if err != nil {
		return out
	}
	if _, err := s.Node(); err != nil {
		return out + err.Error()
	}
	e := NewEffective(s, dynamic, dynamic)
	set := slices.DeleteFunc(slices.Concat(e.DescribeBroker(), e.DescribeClusterDefault()), func(row Entry) bool { return row.IsDefault })
	rows, err := json.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	return out + string(rows) + fmt.Sprint(e.Ignored(), e.ValidateOwn(dynamic, true, 1), e.ValidateOwn(dynamic, false, 1), CheckPlugins(dynamic))
}

func leaks(output string) bool {
	return strings.Contains(strings.ToLower(output), strings.ToLower(marker))
}

func TestSecretsAppearInNoOutput(t *testing.T) {
	keys := []string{
		"my.plugin.password", "ssl.keystore.pasword", "zookeeper.ssl.keystore.password", "password.encoder.secret",
		"config.providers.vault.param.secret", "listener.name.a.plain.sasl.jaas.config", "listener.name.A.ssl.key.password",
		"listener.name.a.oauthbearer.sasl.oauthbearer.client.credentials.client.secret",
	}
	for _, k := range Keys(ScopeBroker) {
		if k.Sensitive {
			keys = append(keys, k.Name)
		}
	}
	for _, key := range keys {
		fill := strings.NewReplacer("KEY", key, "MY_SECRET", "MY_SECRET", "SECRET", marker).Replace
		forms := []string{
			"KEY=SECRET\nKEY=SECRET2", `KEY=SECRET\u12`, "KEY=a\\\n  SECRET\\uZZZZ", "KEY=${e:MY_SECRET}", "KEY=${f:/conf/p:secret}",
			"KEY=a${SECRET:b}", "KEY=SECRET${e:MY_MISSING}", "KEY=SECRET\\\nauthorizer.class.name=x.Y",
		}
		if !strings.Contains(key, "pasword") {
			forms = append(forms, "KEY=\nSECRET", "KEY=\nSECRET\\u", "KEY=-----BEGIN\nSECRET/a\nSECRET+b==\nSECRET/a", "KEY=a\nSECRET b",
				"KEY=a required\n  password=\"SECRET\";", "KEYSECRET", "KEY＝SECRET", "KEY＝SECRET=b")
		}
		if _, _, known := settingKey(key); known {
			forms = append(forms, "broker.rack=a\\\nKEY=SECRET", "num.partitions=1KEY=SECRET", "zookeeper.connect=a\\\nKEY=SECRET",
				withAuthorizer+"super.users=a\\\nKEY=SECRET", "log.dirs=a\\\nKEY=SECRET\\u")
		}
		for _, form := range forms {
			if out := allOutput(t, fill(form), nil, nil); leaks(out) {
				t.Errorf("%q: %.400s", fill(form), out)
			}
		}
		for _, form := range []string{"KEY=SECRET", "KEY SECRET", "=SECRET"} {
			if out := allOutput(t, "", []string{fill(form)}, nil); leaks(out) {
				t.Errorf("override %q: %.400s", fill(form), out)
			}
		}
		for _, value := range []string{marker, "${e:MY_SECRET}", marker + "${e:MY_MISSING}"} {
			if out := allOutput(t, "", nil, map[string]string{key: value, "listener.name.a." + key: value}); leaks(out) {
				t.Errorf("dynamic %s=%s: %.400s", key, value, out)
			}
		}
	}
}

func TestProvidedValuesAppearInNoMessage(t *testing.T) {
	for _, key := range []string{
		"num.partitions", "compression.type", "listeners", "advertised.listeners", "controller.quorum.voters", "controller.listener.names",
		"inter.broker.listener.name", "listener.security.protocol.map", "authorizer.class.name", "group.consumer.assignors",
		"max.connections.per.ip.overrides", withAuthorizer + "super.users",
	} {
		if out := allOutput(t, key+"=${e:MY_SECRET}", nil, nil); leaks(out) {
			t.Errorf("%s: %.400s", key, out)
		}
	}
}

func TestAlterConfigsCannotReadThroughProviders(t *testing.T) {
	dynamic := map[string]string{}
	for _, k := range Keys(ScopeBroker) {
		dynamic[k.Name], dynamic["listener.name.a."+k.Name] = "${e:MY_SECRET}", "${e:MY_SECRET}"
	}
	if out := allOutput(t, "", nil, dynamic); leaks(out) {
		t.Errorf("%.400s", out)
	}
}
