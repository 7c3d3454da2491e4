package config

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// KeyStoreURL names the store of tiered storage, and turns it on.
const KeyStoreURL = "weir.remote.storage.url"

const (
	keyTiering        = "remote.log.storage.system.enable"
	keyStoragePrefix  = "remote.log.storage.manager.impl.prefix"
	keyMetadataPrefix = "remote.log.metadata.manager.impl.prefix"
	storeAccessKey    = "rsm.config.storage.aws.access.key.id"
	storeSecretKey    = "rsm.config.storage.aws.secret.access.key"

	sameAsRetention      = -2 // of local.retention.*
	sameAsLocalRetention = -1 // of remote.copy.lag.*
)

// Tiering reports whether the node offers tiered storage to topics.
func (r resolved) Tiering() bool { return r.Bool(keyTiering) }

// StorageManagerSettings returns the keys behind rsm.config., without that prefix. The values may be secrets.
func (s *Static) StorageManagerSettings() map[string]string {
	return s.settingsBehind(s.String(keyStoragePrefix))
}

// MetadataManagerSettings returns the keys behind rlmm.config., without that prefix. The values may be secrets.
func (s *Static) MetadataManagerSettings() map[string]string {
	return s.settingsBehind(s.String(keyMetadataPrefix))
}

func (s *Static) settingsBehind(prefix string) map[string]string {
	found := map[string]string{}
	for key, set := range s.settings {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			found[name] = Trim(set.value)
		}
	}
	return found
}

// isTieringPluginKey reports whether a key is meant for the classes that Apache Kafka loads for tiered storage.
func (l *loader) isTieringPluginKey(name string) bool {
	return slices.ContainsFunc([]string{keyStoragePrefix, keyMetadataPrefix}, func(key string) bool {
		prefix := Trim(l.settings[key].value)
		if prefix == "" {
			k, _ := Lookup(ScopeBroker, key)
			prefix = *k.Default
		}
		return strings.HasPrefix(name, prefix)
	})
}

// resolveTiering lets the URL stand for Kafka's switch, and warns of plug-in keys that the switch leaves unused.
func (l *loader) resolveTiering() {
	if _, set := l.settings[keyTiering]; !set && Trim(l.settings[KeyStoreURL].value) != "" {
		implied := l.settings[KeyStoreURL]
		l.settings[keyTiering] = setting{key: keyTiering, value: "true", file: implied.file, line: implied.line}
	}
	if strings.EqualFold(Trim(l.settings[keyTiering].value), "true") {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.settings)) {
		if _, _, known := settingKey(name); !known && l.isTieringPluginKey(name) {
			l.ignore(l.settings[name], "%s has no effect: tiered storage is off", name)
		}
	}
}

func (s *Static) checkTiering() error {
	if s.String(KeyStoreURL) != "" && !s.Tiering() {
		return s.errorAt(keyTiering, KeyStoreURL+" turns tiered storage on; remove one of the two settings")
	}
	return nil
}

// holdsCredentials reports whether a store's URL has a user, or a parameter that looks like a key.
func holdsCredentials(text string) bool {
	if unescaped, err := url.PathUnescape(text); err == nil {
		text = unescaped
	}
	address, query, _ := strings.Cut(strings.ToLower(Trim(text)), "?")
	if !strings.HasPrefix(address, "file:") && strings.Contains(address, "@") || strings.Contains(query, "@") {
		return true
	}
	return slices.ContainsFunc(strings.Split(query, "&"), func(parameter string) bool {
		name, _, _ := strings.Cut(parameter, "=")
		return secretWord.MatchString(name) || strings.Contains(name, "key") || strings.Contains(name, "token")
	})
}

func (t *Topic) setTiering(v map[string]value) {
	follow := func(key string, marker, other int64) int64 {
		if v[key].n == marker {
			return other
		}
		return v[key].n
	}
	t.RemoteStorage = v[TieredKey].b
	t.RemoteCopyDisabled = v["remote.log.copy.disable"].b
	t.RemoteDeleteOnDisable = v["remote.log.delete.on.disable"].b
	t.LocalRetentionMs = follow("local.retention.ms", sameAsRetention, max(t.RetentionMs, -1))
	t.LocalRetentionBytes = follow("local.retention.bytes", sameAsRetention, max(t.RetentionBytes, -1))
	t.RemoteCopyLagMs = follow("remote.copy.lag.ms", sameAsLocalRetention, t.LocalRetentionMs)
	t.RemoteCopyLagBytes = follow("remote.copy.lag.bytes", sameAsLocalRetention, t.LocalRetentionBytes)
}

// validateTiering checks a topic with remote.storage.enable=true. The texts are those that Kafka's clients see.
func validateTiering(r resolved, v map[string]value) error {
	if !r.Tiering() {
		return &Invalid{Message: "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."}
	}
	t := newTopic(v)
	if t.CleanupCompact {
		return &Invalid{Message: "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."}
	}
	for _, limits := range []struct {
		unit         string
		total, local int64
	}{{"bytes", t.RetentionBytes, t.LocalRetentionBytes}, {"ms", t.RetentionMs, t.LocalRetentionMs}} {
		totalKey, localKey, lagKey := "retention."+limits.unit, "local.retention."+limits.unit, "remote.copy.lag."+limits.unit
		refuse := func(key, format string, args ...any) error {
			return &Invalid{Message: fmt.Sprintf("Invalid value %d for configuration %s: %s", v[key].n, key, fmt.Sprintf(format, args...))}
		}
		switch {
		case limits.total >= 0 && limits.local == -1:
			return refuse(localKey, "Value must not be -1 as %s value is set as %d.", totalKey, limits.total)
		case limits.total >= 0 && limits.local > limits.total:
			return refuse(localKey, "Value must not be more than %s property value: %d", totalKey, limits.total)
		case limits.local >= 0 && v[lagKey].n > limits.local:
			return refuse(lagKey, "Value must not exceed %s (effective value: %d)", localKey, limits.local)
		case t.RemoteCopyDisabled && v[localKey].n != sameAsRetention && limits.local != limits.total:
			return &Invalid{Message: fmt.Sprintf("When `remote.log.copy.disable` is set to true, the `%s` and `%s` must be set to the "+
				"identical value because there will be no more logs copied to the remote storage.", localKey, totalKey)}
		}
	}
	return nil
}

// ValidateTopicChange refuses to turn tiered storage off unless the new overrides agree that the remote data is deleted.
// The error is an *Invalid.
func ValidateTopicChange(before, after map[string]string) error {
	if Tiered(before) && !Tiered(after) && !strings.EqualFold(Trim(after["remote.log.delete.on.disable"]), "true") {
		return &Invalid{Message: "It is invalid to disable remote storage without deleting remote data. " +
			"If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. " +
			"If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`."}
	}
	return nil
}

// checkLocalLimits compares a broker's defaults for tiered topics with each other. The texts are Kafka's.
func (r resolved) checkLocalLimits() string {
	if !r.Tiering() {
		return ""
	}
	const invalid = "Invalid value %d for configuration %s: "
	for _, unit := range []string{"ms", "bytes"} {
		totalKey, localKey, lagKey := "log.retention."+unit, "log.local.retention."+unit, "log.remote.copy.lag."+unit
		total, local, lag := r.firstTime(r.topicValue("retention."+unit)), r.Long(localKey), r.Long(lagKey)
		if local == sameAsRetention {
			local = total
		}
		switch {
		case total >= 0 && local == -1:
			return fmt.Sprintf(invalid+"Value must not be -1 as %s value is set as %d.", local, localKey, totalKey, total)
		case total >= 0 && local > total:
			return fmt.Sprintf(invalid+"Value must not be more than %s property value: %d", local, localKey, totalKey, total)
		case local >= 0 && lag > local:
			return fmt.Sprintf(invalid+"Value must not exceed %s (effective value: %d)", lag, lagKey, localKey, local)
		}
	}
	return ""
}
