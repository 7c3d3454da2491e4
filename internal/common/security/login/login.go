// Package login builds SASL mechanisms from Kafka's settings and JAAS configuration: those that a listener accepts (Server),
// the one with which a node connects to another (Peer), and that of a tool (Client).
package login

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/kerberos"
	"weir/internal/common/security/sasl/oauth"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/common/security/sasl/scram"
)

// defaultMechanism is Kafka's default for every key that names a mechanism.
const defaultMechanism = "GSSAPI"

// Environment is what a login needs apart from its settings.
type Environment struct {
	// Properties are the Java system properties, see jaas.SystemProperties.
	Properties map[string]string
	Clock      clock.Clock
	Logger     *slog.Logger
	// Offline makes Server fetch no keys from an identity provider. Its OAUTHBEARER mechanism must then not be used.
	Offline bool
	// KeysMayBeLate lets Server succeed while an identity provider's keys cannot be fetched.
	KeysMayBeLate bool
	// CheckFile may refuse a file from which a client would read credentials. The path is empty for a default file. Nil allows all.
	CheckFile func(key, path string) error
	// Credentials, SaltKey and Replays are used only by Server, and are shared by the listeners of a node.
	Credentials scram.Store
	SaltKey     []byte
	Replays     *Replays
}

// setup is the configuration of one mechanism.
type setup struct {
	Environment
	name     string
	settings map[string]string
	entry    entry
	tool     bool // the settings are client properties
}

// mechanism builds the two sides of a supported mechanism.
type mechanism struct {
	module string // the class of its login module
	server func(*setup) (sasl.Mechanism, error)
	client func(*setup) (kgosasl.Mechanism, error)
}

func findMechanism(name string) (mechanism, error) {
	all := map[string]mechanism{
		plain.Name:    {plainModule, plainServer, plainClient},
		scram.SHA256:  {scramModule, scramServer, scramClient},
		scram.SHA512:  {scramModule, scramServer, scramClient},
		oauth.Name:    {oauthModule, oauthServer, oauthClient},
		kerberos.Name: {kerberosModule, kerberosServer, kerberosClient},
	}
	m, ok := all[name]
	if !ok {
		return m, fmt.Errorf("mechanism %q is not supported; %s can be used", name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
	}
	return m, nil
}

// Server returns the mechanisms in sasl.enabled.mechanisms. The settings are the listener's, with its prefix removed.
func Server(listener string, settings map[string]string, env Environment) ([]sasl.Mechanism, error) {
	names := splitList(valueOr(settings, "sasl.enabled.mechanisms", defaultMechanism))
	if len(names) == 0 {
		return nil, errors.New("sasl.enabled.mechanisms is empty")
	}
	var mechanisms []sasl.Mechanism
	for _, name := range names {
		m, err := findMechanism(name)
		if err != nil {
			return nil, fmt.Errorf("sasl.enabled.mechanisms: %w", err)
		}
		s, err := listenerSetup(listener, name, settings, env)
		if err != nil {
			return nil, err
		}
		server, err := m.server(s)
		if err != nil {
			return nil, err
		}
		mechanisms = append(mechanisms, server)
	}
	return mechanisms, nil
}

// Peer returns the login of a node at another node's listener. As in Kafka, the credentials come from this node's JAAS
// configuration for that listener, even if it does not listen on it.
func Peer(listener, name string, settings map[string]string, env Environment) (kgosasl.Mechanism, error) {
	m, err := findMechanism(name)
	if err != nil {
		return nil, err
	}
	s, err := listenerSetup(listener, name, settings, env)
	if err != nil {
		return nil, err
	}
	return m.client(s)
}

func listenerSetup(listener, name string, settings map[string]string, env Environment) (*setup, error) {
	s := &setup{Environment: env, name: name, settings: maps.Clone(settings)}
	maps.Copy(s.settings, withPrefix(settings, strings.ToLower(name)+"."))
	var err error
	if s.entry, err = listenerEntry(listener, name, settings, env); err != nil {
		return nil, err
	}
	return s, s.checkClasses()
}

func valueOr(settings map[string]string, key, fallback string) string {
	if value, ok := settings[key]; ok {
		return strings.TrimSpace(value)
	}
	return fallback
}

func splitList(list string) []string {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
