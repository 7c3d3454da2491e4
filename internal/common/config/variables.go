package config

import (
	"maps"
	"slices"
)

// CheckVariables adds to r, which Check made from environ, the mistakes of compose files that are valid as settings.
func (r *Report) CheckVariables(environ []string) {
	vars := settingVariables(environ)
	names := slices.Sorted(maps.Keys(vars))
	for _, name := range names {
		r.checkQuotes(name, vars[name])
		if name == "KAFKA_CLUSTER_ID" || name == "KAFKA_KRAFT_CLUSTER_ID" {
			r.Warnings = slices.DeleteFunc(r.Warnings, func(w Warning) bool { return w.File == name })
			r.Warnings = append(r.Warnings, Warning{Key: name, Message: name + " has no effect; did you mean CLUSTER_ID?", Ignored: true})
		}
	}
	if len(r.Problems) > 0 {
		r.Static, r.Node = nil, nil
	}
}

// checkQuotes reports quotes around a value, which a compose file's list form and docker run --env-file pass on.
func (r *Report) checkQuotes(name, value string) {
	const reason = "the quotes are part of the value; remove them"
	key, value := keyOfVariable(name), Trim(value)
	if len(value) < 2 || value[0] != value[len(value)-1] || value[0] != '"' && value[0] != '\'' {
		return
	}
	switch k, _, known := settingKey(key); {
	case key == "log.dirs" || key == "log.dir" || key == "metadata.log.dir": // a relative path, outside the volume
		r.Problems = append(r.Problems, &Error{File: name, Reason: reason})
	case known && !k.Sensitive || key == keySuperUsers || key == keyConnect:
		r.Warnings = append(r.Warnings, Warning{File: name, Key: key, Message: reason})
	}
}

// HasLogDir reports whether a file, variable or override says where the data is stored.
func (s *Static) HasLogDir() bool {
	return slices.ContainsFunc([]string{"log.dirs", "log.dir"}, func(key string) bool {
		return Trim(s.settings[key].value) != "" && s.settings[key].file != defaultsPlace
	})
}

// VariableSettings returns the settings that the KAFKA_* variables give, without the defaults of a Kafka node.
func VariableSettings(environ []string) ([]Setting, []Warning, error) {
	l := new(loader)
	all := l.parseVariables(settingVariables(environ))
	return exportSettings(all), l.warnings, l.problems.err()
}
