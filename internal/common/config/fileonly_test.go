package config

import (
	"strings"
	"testing"
)

func TestKeysOfTheFileCannotBeStored(t *testing.T) {
	for name, refused := range map[string]bool{
		keySuperUsers: true, keyAllowIfNoACL: true, "rsm.config.storage.root": true, "zookeeper.connect": true,
		"num.recovery.threads.per.data.dir": false, "sasl.mechanism.inter.broker.protocol": false,
		"config.providers": false, "config.providers.file.class": false, "log.retention.ms": false,
		"listener.name.a.sasl.jaas.config": false, "a.plugin.key": false,
	} {
		stored := map[string]string{name: "2"}
		for _, before := range []map[string]string{nil, {name: "1"}} {
			err := RefuseUnread(before, stored)
			if (err != nil) != refused || refused && !strings.Contains(err.Error(), name) {
				t.Errorf("%s after %v: %v", name, before, err)
			}
		}
		for _, after := range []map[string]string{nil, {name: "2", "max.connections": "9"}} {
			if err := RefuseUnread(stored, after); err != nil {
				t.Errorf("%v after a stored %s: %v", after, name, err)
			}
		}
	}
}

func TestStoredKeyOfTheFileIsNotShownAsInForce(t *testing.T) {
	static, _, err := Load("f", []byte(withAuthorizer+"super.users=User:a"), nil)
	if err != nil {
		t.Fatal(err)
	}
	stored := map[string]string{keySuperUsers: "User:b"}
	entry, _ := NewEffective(static, stored, stored).Describe(keySuperUsers)
	if entry.Source != SourceStatic || NotTaken(keySuperUsers) == "" {
		t.Errorf("the source is %d, and the warning %q", entry.Source, NotTaken(keySuperUsers))
	}
}

func TestKeysOfTopicsAreRefusedForBrokers(t *testing.T) {
	for line, want := range map[string]string{
		"retention.ms=-1":          "use log.retention.ms",
		"retention.ms=5":           "use log.retention.ms",
		"retention.bytes=5":        "use log.retention.bytes",
		"cleanup.policy=compact":   "use log.cleanup.policy",
		"delete.retention.ms=5":    "use log.cleaner.delete.retention.ms",
		"max.message.bytes=5":      "use message.max.bytes",
		TieredKey + "=true":        "set it on each topic",
		"log.retention.days=30":    "use log.retention.hours",
		"log.retension.ms=-1":      "use log.retention.ms",
		"log.retention.ms=-1":      "",
		"min.insync.replicas=2":    "",
		"compression.type=zstd":    "",
		"plugin.retention.ms=-1":   "",
		"log.local.retention.ms=5": "",
	} {
		key, value, _ := strings.Cut(line, "=")
		stored := map[string]string{key: value}
		err := RefuseUnread(nil, stored)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
		if err := RefuseUnread(stored, map[string]string{key: value, "log.roll.ms": "5"}); err != nil {
			t.Errorf("%s, stored earlier, blocks another change: %v", line, err)
		}
	}
}

func TestKeysOfTopicsThatKeepCompactedRecordsAreRefusedInAFile(t *testing.T) {
	for line, want := range map[string]string{
		"delete.retention.ms=86400001": "use log.cleaner.delete.retention.ms",
		"min.compaction.lag.ms=1":      "use log.cleaner.min.compaction.lag.ms",
		"delete.retention.ms=86400000": "",
		"min.compaction.lag.ms=0":      "",
	} {
		_, _, err := Load("file", []byte("process.roles=broker\n"+line), nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
