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
			err := RefuseFileOnly(before, stored)
			if (err != nil) != refused || refused && !strings.Contains(err.Error(), name) {
				t.Errorf("%s after %v: %v", name, before, err)
			}
		}
		for _, after := range []map[string]string{nil, {name: "2", "max.connections": "9"}} {
			if err := RefuseFileOnly(stored, after); err != nil {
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
