package login

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/textfile"
	"weir/internal/common/security/bounded"
	"weir/internal/common/security/jaas"
)

const (
	jaasKey     = "sasl.jaas.config"
	maxJAASFile = 16 << 20
)

// Login modules are matched without their package, which shaded clients and other JDKs change.
const (
	plainModule    = "PlainLoginModule"
	scramModule    = "ScramLoginModule"
	oauthModule    = "OAuthBearerLoginModule"
	kerberosModule = "Krb5LoginModule"
)

// entry is the JAAS configuration that applies to one mechanism.
type entry struct {
	source  string // the key, or the file and section
	modules []jaas.Module
}

// listenerEntry takes the first of the mechanism's key, the file's section for the listener, and its section KafkaServer.
func listenerEntry(listener, mechanism string, settings map[string]string, env Environment) (entry, error) {
	listener = strings.ToLower(listener)
	shortKey := strings.ToLower(mechanism) + "." + jaasKey
	key := "listener.name." + listener + "." + shortKey
	if text := settings[shortKey]; text != "" {
		return parseEntry(key, text)
	}
	unprefixed := settings[jaasKey] != ""
	if env.Properties[jaas.FileProperty] == "" {
		hint := ""
		if unprefixed {
			hint = "; " + jaasKey + " without the listener and mechanism prefix does not apply to a node"
		}
		return entry{}, fmt.Errorf("mechanism %s has no JAAS configuration: set %s, or name a JAAS file with -D%s in KAFKA_OPTS%s",
			mechanism, key, jaas.FileProperty, hint)
	}
	if unprefixed {
		env.Logger.Warn(jaasKey+" is ignored without the listener and mechanism prefix; using the JAAS file", "expected", key)
	}
	return readEntry(env, listener+".KafkaServer", "KafkaServer")
}

func parseEntry(key, text string) (entry, error) {
	modules, err := jaas.Parse(text)
	if err != nil {
		return entry{}, fmt.Errorf("%s: %w", key, err)
	}
	if len(modules) != 1 {
		return entry{}, fmt.Errorf("%s: found %d login modules, but exactly one is allowed", key, len(modules))
	}
	return newEntry(key, modules)
}

// readEntry returns the first of the named sections that the JAAS file has.
func readEntry(env Environment, names ...string) (entry, error) {
	// Java also takes a URL, and a second equals sign to exclude other files.
	path := strings.TrimPrefix(strings.TrimPrefix(env.Properties[jaas.FileProperty], "="), "file:")
	data, err := bounded.ReadFile(path, maxJAASFile)
	if err != nil {
		return entry{}, fmt.Errorf("%s: %w", jaas.FileProperty, err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return entry{}, fmt.Errorf("JAAS file %s: %w", path, err)
	}
	sections, err := jaas.ParseFile(text, env.Properties)
	if err != nil {
		return entry{}, fmt.Errorf("JAAS file %s: %w", path, err)
	}
	for _, name := range names {
		if modules := sections[name]; len(modules) > 0 {
			return newEntry(fmt.Sprintf("JAAS file %s, section %s", path, name), modules)
		}
	}
	return entry{}, fmt.Errorf("JAAS file %s has no section %s", path, strings.Join(names, " or "))
}

func newEntry(source string, modules []jaas.Module) (entry, error) {
	known := []string{plainModule, scramModule, oauthModule, kerberosModule}
	for _, m := range modules {
		if !slices.Contains(known, simpleName(m.Class)) {
			return entry{}, fmt.Errorf("%s: line %d: the login module is not one of %s, and Weir cannot load Java classes",
				source, m.Line, strings.Join(known, ", "))
		}
	}
	return entry{source: source, modules: modules}, nil
}

// options returns the options of each module of a class.
func (e entry) options(class string) []map[string]string {
	var all []map[string]string
	for _, m := range e.modules {
		if simpleName(m.Class) == class {
			all = append(all, m.Options)
		}
	}
	return all
}

// only returns the options of the one module of a class.
func (e entry) only(class string) (map[string]string, error) {
	all := e.options(class)
	if len(all) != 1 {
		return nil, fmt.Errorf("%s: found %d modules of class %s, but exactly one is needed", e.source, len(all), class)
	}
	return all[0], nil
}

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }
