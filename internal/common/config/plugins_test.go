package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestSettingsThatCannotBeHonouredAreRefused(t *testing.T) {
	for line, want := range map[string]string{
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer": "ZooKeeper; write " + standardAuthorizer,

		"authorizer.class.name=x.Y":                           "ACLs",
		"create.topic.policy.class.name=x.Y":                  "weir.topic.rule.",
		"alter.config.policy.class.name=x.Y":                  "Java",
		"client.quota.callback.class=x.Y":                     "Java",
		"principal.builder.class=x.Y":                         "Java",
		"listener.name.plaintext.principal.builder.class=x.Y": "Java",
		"group.consumer.assignors=range,x.Y":                  "uniform, range",
		"broker.rack=${env:RACK}":                             "config provider env",
		"log.dirs=/data/${file:/etc/p:dir}":                   "config provider file",
		"log.retention.hours=${env:HOURS}":                    "config provider env",
		"remote.log.storage.system.enable=${env:TIERED}":      "config provider env",
	} {
		const providers = "config.providers=env, file"
		_, _, inFile := Load("f", []byte(line+"\n"+providers), nil)
		_, _, overridden := Load("f", []byte(providers), []string{line})
		for _, err := range []error{inFile, overridden} {
			if err == nil || !strings.Contains(err.Error(), line) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want an error with the line and %q", line, err, want)
			}
		}
	}
}

func TestDefaultsAndHarmlessSettingsLoad(t *testing.T) {
	texts := []string{
		"metric.reporters=x.Y", "sasl.login.class=x.Y", "ssl.engine.factory.class=x.Y", "super.users=User:a",
		"authorizer.class.name=x.Y\nauthorizer.class.name=",
		"group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.RangeAssignor,uniform",
		"config.providers=env\nmy.key=${env:X}",
		"broker.rack=${env:RACK}", // no such provider is declared: Kafka takes it literally too
	}
	for _, k := range Keys(ScopeBroker) {
		if k.Default != nil && !k.DynamicOnly {
			texts = append(texts, k.Name+"="+*k.Default)
		}
	}
	for _, text := range texts {
		if _, _, err := Load("f", []byte(text), nil); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestDynamicSettingsThatCannotBeHonouredAreRefused(t *testing.T) {
	static, _, err := Load("f", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"principal.builder.class":                         "x.Y",
		"listener.name.plaintext.principal.builder.class": "x.Y",
		"max.connections.per.ip.overrides":                "${env:HOST}:5",
	} {
		err := NewEffective(static, nil, nil).ValidateBroker(map[string]string{name: value}, true)
		if !errors.As(err, new(*Invalid)) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
}

// A class key that a later Kafka version adds needs a decision.
func TestEveryClassKeyIsRefusedOrHarmless(t *testing.T) {
	for _, k := range Keys(ScopeBroker) {
		featureOff := slices.ContainsFunc([]string{"remote.log.", "group.share.", "group.streams.topology."}, func(prefix string) bool {
			return strings.HasPrefix(k.Name, prefix)
		})
		if strings.Contains(k.Name, ".class") && !k.Honoured && !featureOff && withoutPlugin(k.Name)+tlsPluginRefusal(k.Name, "x.Y") == "" {
			t.Errorf("%s would be ignored", k.Name)
		}
	}
}

func TestAssignorsMayBeNamedByClass(t *testing.T) {
	s, _, err := Load("f", []byte(keyAssignors+"=org.apache.kafka.coordinator.group.assignor.RangeAssignor, uniform, range"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := s.ConsumerAssignors(); !slices.Equal(got, []string{"range", "uniform"}) {
		t.Errorf("assignors: %v", got)
	}
}

func TestOfflineToolsAcceptPlugins(t *testing.T) {
	if _, _, err := new(Host).LoadOffline("f", []byte("authorizer.class.name=x.Y")); err != nil {
		t.Error(err)
	}
}
