package config

import (
	"fmt"
	"strings"
	"testing"
)

func loadTiered(t *testing.T, text string) (*Static, []Warning) {
	t.Helper()
	s, warnings, err := Load("f", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, warnings
}

func tieredOverrides(text string) map[string]string {
	overrides := map[string]string{TieredKey: "true"}
	for _, pair := range strings.Fields(text) {
		key, value, _ := strings.Cut(pair, "=")
		overrides[key] = value
	}
	return overrides
}

func TestStoreURLTurnsTieringOn(t *testing.T) {
	s, warnings := loadTiered(t, KeyStoreURL+"=s3://b/p\n"+storeSecretKey+"=hush\nrlmm.config.a.b=1")
	if !s.Tiering() || len(warnings) > 0 {
		t.Errorf("tiering %v, warnings %v", s.Tiering(), warnings)
	}
	if got := fmt.Sprint(s.StorageManagerSettings(), s.MetadataManagerSettings()); got != "map[storage.aws.secret.access.key:hush] map[a.b:1]" {
		t.Error(got)
	}
	if entry, _ := NewEffective(s, nil, nil).Describe(storeSecretKey); entry.Value != nil {
		t.Errorf("described as %q", *entry.Value)
	}
	if err := s.Refuse(storeSecretKey, "wrong"); strings.Contains(err.Error(), "hush") {
		t.Error(err)
	}
	if s, _ = loadTiered(t, KeyStoreURL+"=s3://b\n"+keyTiering+"=false"); s.checkTiering() == nil {
		t.Error("a URL with the switch off was accepted")
	}
	if _, warnings = loadTiered(t, "rsm.config.chunk.size=1"); fmt.Sprint(warnings) != "[f:1: rsm.config.chunk.size has no effect: tiered storage is off]" {
		t.Error(warnings)
	}
}

func TestStoreSecretsAreRefusedWhereClientsCouldReadThem(t *testing.T) {
	for _, value := range []string{
		"s3://id:hush@b/p", "s3://id:hu/sh@b", "s3://b?secret-key=hush", "s3://b?endpoint=http://id:hush@host", "s3://b?endpoint=http://id:hush%40host",
		"s3://b\\\n" + storeSecretKey + "=hush",
	} {
		if _, _, err := Load("f", []byte(KeyStoreURL+"="+value), nil); err == nil || !strings.Contains(err.Error(), "="+hidden) {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestTieredTopicLimitsAreResolved(t *testing.T) {
	s, _ := loadTiered(t, "log.local.retention.bytes=7")
	for overrides, want := range map[string][4]int64{
		"retention.ms=5": {5, 7, 0, 7},
		"retention.ms=-1 local.retention.bytes=-2 remote.copy.lag.ms=-1":     {-1, -1, -1, -1},
		"local.retention.ms=3 remote.copy.lag.ms=-1 remote.copy.lag.bytes=2": {3, 7, 3, 2},
	} {
		c, _ := NewEffective(s, nil, nil).StoredTopic(tieredOverrides(overrides))
		if got := [4]int64{c.LocalRetentionMs, c.LocalRetentionBytes, c.RemoteCopyLagMs, c.RemoteCopyLagBytes}; got != want || !c.RemoteStorage {
			t.Errorf("%s: %v, want %v", overrides, got, want)
		}
	}
	if c, _ := NewEffective(s, nil, nil).StoredTopic(map[string]string{TieredKey: "yes"}); !c.RemoteStorage || !c.CleanupSuspended {
		t.Errorf("an unreadable switch must not delete anything: %+v", c)
	}
}

func TestTieredTopicRules(t *testing.T) {
	s, _ := loadTiered(t, keyTiering+"=true")
	for overrides, want := range map[string]string{
		"local.retention.ms=1 local.retention.bytes=1":      "",
		"remote.log.copy.disable=true":                      "",
		"cleanup.policy=delete,compact":                     "only supports",
		"local.retention.ms=-1":                             "must not be -1",
		"retention.bytes=1 local.retention.bytes=2":         "must not be more",
		"local.retention.ms=1 remote.copy.lag.ms=2":         "must not exceed",
		"local.retention.ms=1 remote.log.copy.disable=true": "identical",
	} {
		err := NewEffective(s, nil, nil).ValidateTopic(tieredOverrides(overrides))
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", overrides, err)
		}
	}
	if ValidateTopicChange(tieredOverrides(""), nil) == nil {
		t.Error("tiering was turned off without consent to delete")
	}
	if err := ValidateTopicChange(tieredOverrides(""), map[string]string{"remote.log.delete.on.disable": "true"}); err != nil {
		t.Error(err)
	}
}

func TestBrokerRefusesLocalLimitsAboveTheTotal(t *testing.T) {
	s, _ := loadTiered(t, KeyStoreURL+"=s3://b/p\nprocess.roles=broker\nlisteners=PLAINTEXT://:9092\n")
	for key, want := range map[string]string{
		"log.local.retention.ms":    "Value must not be more than log.retention.ms property value: 604800000",
		"log.remote.copy.lag.ms":    "Value must not exceed log.local.retention.ms (effective value: 604800000)",
		"log.local.retention.bytes": "",
	} {
		err := NewEffective(s, nil, nil).ValidateOwn(map[string]string{key: "999999999"}, false, 1)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", key, err, want)
		}
	}
}
