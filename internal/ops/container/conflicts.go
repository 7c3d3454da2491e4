package container

import (
	"errors"
	"slices"
	"strings"

	"weir/internal/common/config"
)

// synonyms are keys of which Kafka reads only the first that is set.
var synonyms = [][]string{
	{"log.dirs", "log.dir"},
	{"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
	{"log.roll.ms", "log.roll.hours"},
}

// CheckBitnami refuses each KAFKA_CFG_* variable that contradicts the file or a plain variable. As in Bitnami's image,
// a blank one sets its key too.
//
// If those give the node's role, it also refuses each one that is not known to be harmless. Other images can
// ignore it there, so it may be a leftover that has never applied to the stored data.
func CheckBitnami(in config.Input) error {
	var renamed []string
	given := Read(in.Environ)
	for _, entry := range in.Environ {
		name, value, _ := strings.Cut(entry, "=")
		isOverruled := given[name] == "" && given[plainName(name)] != "" // see TranslateBitnami
		if isBitnamiSetting(entry) && !isOverruled {
			renamed = append(renamed, plainName(name)+"="+value)
		}
	}
	in.Environ = slices.DeleteFunc(slices.Clone(in.Environ), isBitnamiSetting)
	file, fileErr := config.ParseSettings(in.Name, in.Text, nil)
	overrides, overridesErr := config.ParseSettings(in.Name, nil, in.Overrides)
	plain, _, plainErr := config.VariableSettings(in.Environ)
	bitnami, _, bitnamiErr := config.VariableSettings(renamed)
	if err := errors.Join(fileErr, overridesErr, plainErr, bitnamiErr); err != nil {
		return err
	}
	others := map[string]config.Setting{}
	for _, s := range slices.Concat(file, plain) {
		if config.Trim(s.Value) != "" {
			others[s.Key] = s
		}
	}
	var problems []error
	hasRole := maySetRole(in)
	all := slices.Concat(file, overrides, plain, bitnami)
	for _, s := range bitnami {
		var reason string
		switch other, isSet := findSynonym(others, s.Key); {
		case isSet && config.Trim(other.Value) == config.Trim(s.Value) && other.Key == s.Key:
			continue
		case isSet:
			reason = other.File + " has another value for " + other.Key + "; remove one of the two"
		case hasRole && !isHarmless(s, all):
			reason = "the node's role is not in Bitnami's spelling, so this variable may be a leftover; rename it to " +
				s.File + " if it is meant to apply, or remove it (see docs/reference/how-settings-apply.md)"
		default:
			continue
		}
		name := bitnamiPrefix + strings.TrimPrefix(s.File, "KAFKA_")
		problems = append(problems, &config.Error{File: name, Reason: reason})
	}
	return errors.Join(problems...)
}

// findSynonym returns the setting with the key, or else one that decides the same thing.
func findSynonym(settings map[string]config.Setting, key string) (config.Setting, bool) {
	keys := []string{key}
	for _, group := range synonyms {
		if slices.Contains(group, key) {
			keys = append(keys, group...)
		}
	}
	for _, key := range keys {
		if s, isSet := settings[key]; isSet {
			return s, true
		}
	}
	return config.Setting{}, false
}
