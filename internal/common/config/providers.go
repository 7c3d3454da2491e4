package config

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	keyProviders   = "config.providers"
	providerPrefix = keyProviders + "."

	providerPackage   = "org.apache.kafka.common.config.provider."
	envProvider       = providerPackage + "EnvVarConfigProvider"
	fileProvider      = providerPackage + "FileConfigProvider"
	directoryProvider = providerPackage + "DirectoryConfigProvider"

	// automaticProviders is the Java system property that lists the provider classes that may be used.
	automaticProviders = "org.apache.kafka.automatic.config.providers"

	// MaxProvidedBytes bounds a file that a provider reads, and a value after its references are replaced.
	MaxProvidedBytes = 4 << 20
)

// Host is what config providers read. With the zero value no reference can be resolved.
type Host struct {
	LookupEnv func(name string) (string, bool)
	ReadFile  func(path string) ([]byte, error)
	// Properties are the -D properties of KAFKA_OPTS.
	Properties map[string]string
}

// reference is ${provider:key} or ${provider:path:key} in a value.
type reference struct {
	provider string
	path     string
	key      string
	start    int
	end      int
}

func findReferences(value string) (found []reference) {
	for end := 0; ; {
		start := strings.Index(value[end:], "${")
		if start < 0 {
			return found
		}
		start += end
		inner, _, closed := strings.Cut(value[start+2:], "}")
		if !closed {
			return found
		}
		end = start + len("${}") + len(inner)
		switch parts := strings.SplitN(inner, ":", 3); len(parts) {
		case 2:
			found = append(found, reference{provider: parts[0], key: parts[1], start: start, end: end})
		case 3:
			found = append(found, reference{provider: parts[0], path: parts[1], key: parts[2], start: start, end: end})
		}
	}
}

// providers are the config providers that one file declares.
type providers struct {
	host     Host
	names    []string
	settings map[string]string
}

func newProviders(host Host, settings map[string]string) *providers {
	return &providers{host: host, names: splitList(settings[keyProviders]), settings: settings}
}

// expand replaces the references to declared providers, and also returns what they stood for. Results are not expanded again.
func (p *providers) expand(value string) (expanded string, provided []string, err error) {
	var b strings.Builder
	copied := 0
	for _, r := range findReferences(value) {
		if !slices.Contains(p.names, r.provider) {
			continue
		}
		text, err := p.lookup(r)
		if err == nil && b.Len()+len(text) > MaxProvidedBytes {
			err = fmt.Errorf("the value is longer than %d bytes", MaxProvidedBytes)
		}
		if err != nil {
			return "", nil, fmt.Errorf("config provider %s cannot resolve %s: %w", oneLine(r.provider), oneLine(value[r.start:r.end]), err)
		}
		b.WriteString(value[copied:r.start])
		b.WriteString(text)
		copied, provided = r.end, append(provided, text)
	}
	return b.String() + value[copied:], provided, nil
}

func (p *providers) lookup(r reference) (string, error) {
	prefix := providerPrefix + r.provider + "."
	class := strings.TrimSpace(p.settings[prefix+"class"])
	allowed, limited := p.host.Properties[automaticProviders]
	switch {
	case class == "":
		return "", fmt.Errorf("%sclass is not set", prefix)
	case class != envProvider && class != fileProvider && class != directoryProvider:
		return "", fmt.Errorf("Weir runs no Java classes; %sclass can be %s, %s or %s", prefix, envProvider, fileProvider, directoryProvider)
	case limited && !slices.Contains(splitList(allowed), class):
		return "", fmt.Errorf("-D%s in KAFKA_OPTS does not list %s", automaticProviders, class)
	case p.host.LookupEnv == nil || p.host.ReadFile == nil:
		return "", errors.New("config providers are not available here")
	case class == envProvider:
		return p.lookupEnv(prefix+"param.allowlist.pattern", r)
	}
	name, err := p.allowedPath(prefix+"param.allowed.paths", r.path)
	if err != nil {
		return "", err
	}
	if class == directoryProvider {
		if r.key == "" || r.key == "." || r.key == ".." || strings.Contains(r.key, "/") {
			return "", errors.New("the key must be the name of a file in the directory")
		}
		data, err := p.host.ReadFile(name + "/" + r.key)
		return string(data), err
	}
	data, err := p.host.ReadFile(name)
	if err != nil {
		return "", err
	}
	entries, err := Properties(name, string(data))
	if e, ok := AsError(err); ok && e.Line == 0 {
		return "", errors.New(e.Reason)
	} else if ok { // any part of the line may be secret
		return "", fmt.Errorf("line %d of the file: %s", e.Line, e.Reason)
	}
	value, ok := entries[r.key]
	if !ok {
		return "", errors.New("the file has no such key")
	}
	return value, nil
}

func (p *providers) lookupEnv(patternKey string, r reference) (string, error) {
	if r.path != "" {
		return "", errors.New("a variable has no path; write ${PROVIDER:VARIABLE}")
	}
	if pattern, ok := p.settings[patternKey]; ok {
		allowed, err := regexp.Compile(pattern)
		if err != nil {
			return "", fmt.Errorf("%s: %w", patternKey, err)
		}
		if allowed.Longest(); !slices.Equal(allowed.FindStringIndex(r.key), []int{0, len(r.key)}) {
			return "", fmt.Errorf("%s does not allow the variable", patternKey)
		}
	}
	value, ok := p.host.LookupEnv(r.key)
	if !ok {
		return "", errors.New("the variable is not set")
	}
	return value, nil
}

// allowedPath returns the path to read. Like Kafka it compares names and follows symbolic links, which Kubernetes mounts need.
func (p *providers) allowedPath(pathsKey, name string) (string, error) {
	if name == "" {
		return "", errors.New("the path is missing; write ${PROVIDER:PATH:KEY}")
	}
	if p.settings[pathsKey] == "" {
		return name, nil
	}
	name = path.Clean(name)
	for _, allowed := range splitList(p.settings[pathsKey]) {
		if !path.IsAbs(allowed) {
			return "", fmt.Errorf("%s: %q is not an absolute path", pathsKey, allowed)
		}
		if strings.HasPrefix(name+"/", strings.TrimSuffix(path.Clean(allowed), "/")+"/") {
			return name, nil
		}
	}
	return "", fmt.Errorf("%s does not allow the path", pathsKey)
}

// Resolve replaces the references in a client's properties, with the providers that these declare. A value that cannot be resolved
// keeps its text, and the error names it.
func (h Host) Resolve(properties map[string]string) (map[string]string, error) {
	p := newProviders(h, properties)
	out := maps.Clone(properties)
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if strings.HasPrefix(key, keyProviders) {
			continue
		}
		if value, _, err := p.expand(properties[key]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", oneLine(key), err))
		} else {
			out[key] = value
		}
	}
	return out, errors.Join(errs...)
}

// resolve replaces the references in a setting. One that cannot be resolved is an error, unless nothing needs the value.
func (l *loader) resolve(s setting) (setting, error) {
	references := findReferences(s.value)
	if len(references) == 0 || strings.HasPrefix(s.key, keyProviders) {
		return s, nil
	}
	k, _, known := settingKey(s.key)
	needed := isAuthorizerKey(s.key)
	if known {
		_, f := k.parse(s.value)
		needed = f != nil || k.Honoured && (!l.offline || !k.Sensitive)
	}
	for _, r := range references {
		switch {
		case !needed || slices.Contains(l.providers.names, r.provider):
		case !known || !k.Sensitive:
			l.warn(s, "%s is taken literally: config.providers does not name %s", s.key, r.provider)
		case slices.Contains([]string{"env", "file", "dir", "directory"}, r.provider): // anyone could guess such a password
			return s, s.refuse("the value refers to the config provider " + r.provider + ", which config.providers does not name")
		default:
			l.warn(s, "%s is taken literally: config.providers does not name the provider that it seems to refer to", s.key)
		}
	}
	expanded, provided, err := l.providers.expand(s.value)
	switch {
	case err != nil && needed:
		return s, s.refuse(err.Error())
	case len(provided) > 0:
		s.value, s.source = expanded, &source{written: s.value, provided: provided}
	}
	return s, nil
}

// checkProviderKey warns of a config.providers.NAME.* key without effect. A mistyped limit would allow everything.
func (l *loader) checkProviderKey(s setting) {
	for _, name := range l.providers.names {
		prefix := providerPrefix + name + "."
		class, param := strings.TrimSpace(l.providers.settings[prefix+"class"]), "param.allowed.paths"
		if class == envProvider {
			param = "param.allowlist.pattern"
		}
		if rest, ok := strings.CutPrefix(s.key, prefix); ok {
			if rest != "class" && rest != param {
				l.ignore(s, "unknown key %s; did you mean %s?", s.key, prefix+param)
			}
			return
		}
	}
	l.ignore(s, "%s has no effect: config.providers does not name this provider", s.key)
}

// unresolved replaces a dynamic secret whose reference fails. It is no valid PEM or JAAS text, whereas an empty value would
// select a default.
const unresolved = "<unresolved config provider reference>"

// dynamicSecret resolves a dynamic value, with the providers and limits of server.properties only. Kafka also lets the
// request declare providers, with which its sender can read every file of the node.
func (e *Effective) dynamicSecret(name, value string, dynamic map[string]string) (string, error) {
	k, _, ok := settingKey(name)
	if !ok || !k.Sensitive {
		return value, nil
	}
	declared := splitList(dynamic[keyProviders])
	for _, r := range findReferences(value) {
		if slices.Contains(declared, r.provider) && !slices.Contains(e.static.providers.names, r.provider) {
			return unresolved, fmt.Errorf("%s: declare the config provider %s in server.properties; a dynamic %s has no effect",
				oneLine(name), oneLine(r.provider), keyProviders)
		}
	}
	expanded, provided, err := e.static.providers.expand(value)
	if err == nil {
		err = e.static.providers.checkUndisclosed(k, value, expanded, provided)
	}
	if err != nil {
		return unresolved, fmt.Errorf("%s: %w", oneLine(name), err)
	}
	return expanded, nil
}

// CheckReferences returns an *Invalid if a reference in one of this node's dynamic secrets cannot be resolved.
func (e *Effective) CheckReferences() error {
	for _, name := range slices.Sorted(maps.Keys(e.perBroker)) {
		if _, err := e.dynamicSecret(name, e.perBroker[name], e.perBroker); err != nil {
			return &Invalid{Message: err.Error(), Request: true}
		}
	}
	return nil
}

// dynamicReferenceRefusal refuses a reference in a dynamic value that clients can read back or see in errors.
func (k *Key) dynamicReferenceRefusal(name, value string) error {
	if _, f := k.parse(value); k.Sensitive || f == nil && !k.Honoured || len(findReferences(value)) == 0 {
		return nil
	}
	return &Invalid{
		Message: name + ": of dynamic configs only passwords, keys and certificates may refer to a config provider; write the value itself",
		Request: true,
	}
}
