package config

import (
	"strings"
	"testing"
)

func TestKeysOfTheFileCannotBeStored(t *testing.T) {
	for name, refused := range map[string]bool{
		keySuperUsers: true, keyAllowIfNoACL: true, "rsm.config.storage.root": true, "zookeeper.connect": true,
		"num.recovery.threads.per.data.dir": true, "sasl.mechanism.inter.broker.protocol": true,
		"config.providers": false, "config.providers.file.class": false, "log.retention.ms": false,
		"listener.name.a.sasl.jaas.config": false, "a.plugin.key": false,
	} {
		stored := map[string]string{name: "2"}
		for _, before := range []map[string]string{nil, {name: "1"}} {
			if err := RefuseFileOnly(before, stored); (err != nil) != refused || refused && !strings.Contains(err.Error(), name) {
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
	const threads = "num.recovery.threads.per.data.dir"
	stored := map[string]string{keySuperUsers: "User:b", threads: "4"}
	e := NewEffective(static, stored, stored)
	for name, want := range map[string]int8{keySuperUsers: SourceStatic, threads: SourceDefault} {
		if entry, _ := e.Describe(name); entry.Source != want || NotTaken(name) == "" {
			t.Errorf("%s has the source %d, and the warning %q", name, entry.Source, NotTaken(name))
		}
	}
}
