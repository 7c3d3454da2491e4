package login

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/security/jaas"
	"weir/internal/common/security/sasl/kerberos"
	"weir/internal/common/security/sasl/oauth"
)

// Client returns the login that a tool's client properties describe. Such files are shared with Java clients, so what a tool
// cannot honour is logged and ignored as long as the credentials are clear. The server still decides who is admitted.
func Client(settings map[string]string, env Environment) (kgosasl.Mechanism, error) {
	s := &setup{Environment: env, name: valueOr(settings, "sasl.mechanism", defaultMechanism), settings: maps.Clone(settings), tool: true}
	m, err := findMechanism(s.name)
	if err != nil {
		return nil, fmt.Errorf("sasl.mechanism: %w", err)
	}
	for _, k := range classKeys(s.name) {
		if !k.accepts(settings) {
			s.Logger.Warn("ignoring a Java class, which Weir cannot load", "key", k.key, "class", settings[k.key])
			delete(s.settings, k.key)
		}
	}
	var client kgosasl.Mechanism
	if s.entry, err = s.toolEntry(m.module); err == nil {
		client, err = m.client(s)
	}
	if err == nil || s.name != oauth.Name {
		return client, err
	}
	client, basicErr := m.client(s.basicOAuth())
	if basicErr != nil {
		return nil, err
	}
	s.Logger.Warn("ignoring all OAUTHBEARER settings except the source of tokens, the credentials, scope and extensions", "cause", err)
	return client, nil
}

func (s *setup) checkFile(key, path string) error {
	if s.CheckFile == nil {
		return nil
	}
	return s.CheckFile(key, path)
}

// toolEntry takes sasl.jaas.config, or else the file's section KafkaClient. Without either the entry is empty.
func (s *setup) toolEntry(class string) (entry, error) {
	text := strings.TrimSpace(s.settings[jaasKey])
	switch {
	case text == "" && s.Properties[jaas.FileProperty] == "":
		return entry{source: jaasKey}, nil
	case text == "":
		return readEntry(s.Environment, "KafkaClient")
	}
	e, err := parseEntry(jaasKey, text+";") // the final semicolon is optional
	if err != nil {
		e, err = parseEntry(jaasKey, text)
	}
	if s.name == kerberos.Name {
		return e, err
	}
	module := jaas.Module{Class: class, Options: jaas.FindOptions(text)}
	if err != nil {
		s.Logger.Warn("using only the name=value options of "+jaasKey, "cause", err)
	} else if !strings.Contains(text, `\`) { // the two differ in short octal escapes, and passwords must keep their meaning
		module.Options = e.modules[0].Options
	}
	return entry{source: jaasKey, modules: []jaas.Module{module}}, nil
}

// basicOAuth returns the setup with only what a token from a file, a client secret or an unsecured subject needs.
func (s *setup) basicOAuth() *setup {
	keep := func(from map[string]string, prefix string, keys ...string) map[string]string {
		kept := maps.Clone(from)
		maps.DeleteFunc(kept, func(key, _ string) bool { return !strings.HasPrefix(key, prefix) && !slices.Contains(keys, key) })
		return kept
	}
	options := keep(jaas.FindOptions(s.settings[jaasKey]), "extension_", "clientId", "clientSecret", "scope", "unsecuredLoginStringClaim_sub")
	basic := *s
	basic.settings = keep(s.settings, "ssl.", endpointKey, clientIDKey, clientSecretKey, "sasl.oauthbearer.scope")
	basic.entry = entry{source: jaasKey, modules: []jaas.Module{{Class: oauthModule, Options: options}}}
	return &basic
}
