package config

import (
	"strings"
	"testing"
)

func TestZooKeeperListener(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "off",
		"weir.zookeeper.listener=:2181":      ":2181",
		"weir.zookeeper.listener=[::1]:2181": "[::1]:2181",
		"weir.zookeeper.listener=2181":       "weir.zookeeper.listener=2181: not of the form host:port",
		"weir.zookeeper.chroot=kafka":        "starts with a slash",
		"weir.zookeeper.chroot=/kafka/":      "does not end with a slash",
	} {
		s, _, err := Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		got := "off"
		if l, err := s.ZooKeeperListener(); err != nil {
			got = err.Error()
		} else if l != nil {
			got = l.Address.String()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestStoredChroot(t *testing.T) {
	valid, invalid := map[string]string{KeyZooKeeperChroot: "/a/b"}, map[string]string{KeyZooKeeperChroot: "/a/.."}
	if err := ValidateBroker(valid, false); err != nil {
		t.Error(err)
	}
	if ValidateBroker(valid, true) == nil || ValidateBroker(invalid, false) == nil {
		t.Error("a chroot for one broker, or an invalid one, was accepted")
	}
}
