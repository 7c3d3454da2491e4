package container

import (
	"errors"
	"slices"
	"strings"

	"weir/internal/base/lazy"
	"weir/internal/config"
)

var (
	// synonyms are keys of which Kafka reads only the first that is set.
	synonyms = [][]string{
		{"log.dirs", "log.dir"},
		{"log.retention.ms", "log.retention.minutes", "log.retention.hours"},
		{"log.roll.ms", "log.roll.hours"},
	}
	deletingKey = lazy.Regexp(`\.retention\.(ms|minutes|hours|bytes)$|cleanup\.policy$`)
	openingKey  = lazy.Regexp(`^(listeners|listener\.security\.protocol\.map|super\.users|allow\.everyone\..*)$`)
)

// CheckBitnami refuses each KAFKA_CFG_* variable that contradicts the file or a plain variable.
//
// If those give the node's role, it also refuses a variable that deletes records or opens a secured node. Other images
// and release 0.8 ignore it there, so it may be a leftover that has never applied to the stored data.
func CheckBitnami(h config.Host, in config.Input) error {
	var renamed []string
	given := Read(in.Environ)
	for _, name := range given.matching(bitnamiVariable()) {
		renamed = append(renamed, plainName(name)+"="+given[name])
	}
	in.Environ = slices.DeleteFunc(slices.Clone(in.Environ), isBitnamiSetting)
	file, fileErr := config.ParseSettings(in.Name, in.Text, nil)
	plain, _, plainErr := config.VariableSettings(in.Environ)
	bitnami, _, bitnamiErr := config.VariableSettings(renamed)
	if err := errors.Join(fileErr, plainErr, bitnamiErr); err != nil {
		return err
	}
	others := map[string]config.Setting{}
	for _, s := range slices.Concat(file, plain) {
		if config.Trim(s.Value) != "" {
			others[s.Key] = s
		}
	}
	var problems []error
	hasRole, isSecured := maySetRole(in), isSecure(h.Check(in))
	for _, s := range bitnami {
		var reason string
		value := config.Trim(s.Value)
		isRisky := deletingKey().MatchString(s.Key) && value != "-1" || isSecured && openingKey().MatchString(s.Key)
		switch other, isSet := findSynonym(others, s.Key); {
		case isSet && config.Trim(other.Value) == value && other.Key == s.Key:
			continue
		case isSet:
			reason = other.File + " has another value for " + other.Key + "; remove one of the two"
		case hasRole && isRisky:
			reason = "this variable can delete records or admit clients, and the node's role is not in Bitnami's " +
				"spelling; rename it to " + s.File + " if it is meant to apply, or remove it"
		default:
			continue
		}
		name := bitnamiPrefix + strings.TrimPrefix(s.File, "KAFKA_")
		problems = append(problems, &config.Error{File: name, Reason: reason})
	}
	return errors.Join(problems...)
}

func isSecure(r *config.Report) bool {
	isProtected := func(l config.Listener) bool { return !isPlaintext(l) }
	return r.Node != nil && (r.Static.Authorizer() || slices.ContainsFunc(r.Node.Listeners, isProtected))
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
