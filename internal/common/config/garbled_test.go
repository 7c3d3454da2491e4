package config

import (
	"strings"
	"testing"
)

func TestGarbledSafetySettingsAreRefused(t *testing.T) {
	for _, key := range []string{"authorizer.class.name", "create.topic.policy.class.name", "principal.builder.class"} {
		for name, text := range map[string]string{
			"byte order mark and Latin-1": "\ufeff" + key + "=x.Y\n# caf\xe9",
			"concatenated files":          "node.id=1\n\ufeff" + key + "=x.Y",
			"no-break space":              key + "\u00a0=x.Y",
			"environment variable":        "KAFKA_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_")) + "=x.Y",
			"full-width equals sign":      key + "＝x.Y",
			"quotes":                      `"` + key + `": "x.Y"`,
			"typo":                        key[1:] + "=x.Y",
			"stray backslash":             "ssl.key.password=secret\\\n" + key + " = x.Y",
			"joined to an overridden key": "broker.rack=a" + key + "=x.Y",
		} {
			_, _, err := Load("f", []byte(text), []string{"broker.rack=b"})
			if err == nil || !strings.Contains(err.Error(), key) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s, %s: %v", key, name, err)
			}
			if _, _, err := new(Host).LoadOffline("f", []byte(text)); err != nil {
				t.Errorf("%s, %s, offline: %v", key, name, err)
			}
		}
	}
}

func TestMistypedCleanupKeysAreRefused(t *testing.T) {
	for text, meant := range map[string]string{
		"log.retention.hour=-1":        "log.retention.hours",
		"log.retention.days=30":        "log.retention.hours",
		"KAFKA_LOG_RETENTION_MS=-1":    "log.retention.ms",
		"log.retention-minutes=100000": "log.retention.minutes",
		"log.cleanup.polcy=compact":    "log.cleanup.policy",
		"retention.ms=604800001":       "log.retention.ms",
		"retention.ms=-1":              "log.retention.ms",
		"cleanup.policy=compact":       "log.cleanup.policy",
	} {
		if _, _, err := Load("f", []byte(text), nil); err == nil || !strings.Contains(err.Error(), "use "+meant) {
			t.Errorf("%q: %v", text, err)
		}
		if _, _, err := new(Host).LoadOffline("f", []byte(text)); err != nil {
			t.Errorf("%q, offline: %v", text, err)
		}
	}
}

func TestLinesThatSetNoSafetyPluginLoad(t *testing.T) {
	for _, text := range []string{
		"#authorizer.class.name=x.Y", "\ufeff#authorizer.class.name=x.Y\n# caf\xe9", "Authorizer.Class.Name=",
		"opa.authorizer.url=x", "client.quota.callback.static.fetch=1", "my.keys=authorizer.class.name,node.id",
		"log.retention.hour=", "log.retention.size=1", "log.cleanup.interval.mins=1", "log.local.retention.ms=1",
		"log.retention.bytes=1", "retention.bytes=1", "delete.retention.ms=1",
		"cleanup.policy=delete", "retention.ms=604800000", "log.retention.days=7", "log.retention.hour=24",
	} {
		if _, _, err := Load("f", []byte(text), nil); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestLineAppendedAsUTF16IsRefused(t *testing.T) {
	text := "node.id=1\n" + strings.Join(strings.Split("ssl.client.auth=required\r\n", ""), "\x00")
	if _, _, err := Load("f", []byte(text), nil); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("got %v", err)
	}
}
