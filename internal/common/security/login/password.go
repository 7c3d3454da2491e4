package login

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	kgoplain "github.com/twmb/franz-go/pkg/sasl/plain"
	kgoscram "github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/common/security/sasl/scram"
)

func plainServer(s *setup) (sasl.Mechanism, error) {
	modules := s.entry.options(plainModule)
	if len(modules) == 0 {
		return nil, fmt.Errorf("%s: mechanism PLAIN needs a %s", s.entry.source, plainModule)
	}
	passwords := map[string]string{}
	for _, options := range slices.Backward(modules) { // the first module that names a user wins
		maps.Copy(passwords, withPrefix(options, "user_"))
	}
	if len(passwords) == 0 {
		s.Logger.Warn("no client can log in with PLAIN: the login module has no user_NAME option", "source", s.entry.source)
	}
	return plain.New(passwords), nil
}

func plainClient(s *setup) (kgosasl.Mechanism, error) {
	options, err := s.passwordOptions(plainModule)
	if err != nil {
		return nil, err
	}
	return kgoplain.Auth{User: options["username"], Pass: options["password"]}.AsMechanism(), nil
}

func scramServer(s *setup) (sasl.Mechanism, error) {
	secret := valueOr(s.settings, "delegation.token.secret.key", "")
	return scram.New(s.name, scram.Options{Store: s.Credentials, TokenSecret: secret, SaltKey: s.SaltKey, Clock: s.Clock, Rand: rand.Reader})
}

func scramClient(s *setup) (kgosasl.Mechanism, error) {
	options, err := s.passwordOptions(scramModule)
	if err != nil {
		return nil, err
	}
	auth := kgoscram.Auth{User: options["username"], Pass: options["password"], IsToken: strings.EqualFold(options["tokenauth"], "true")}
	if s.name == scram.SHA256 {
		return ScramLogin{auth.AsSha256Mechanism(), auth.User}, nil
	}
	return ScramLogin{auth.AsSha512Mechanism(), auth.User}, nil
}

// ScramLogin is the client's side of SCRAM, with the name that it logs in as.
type ScramLogin struct {
	kgosasl.Mechanism
	User string
}

// passwordOptions returns the options with the client's user name. Kafka takes them from either password module, whatever
// the mechanism; the module of the given class is preferred.
func (s *setup) passwordOptions(class string) (map[string]string, error) {
	for _, options := range slices.Concat(s.entry.options(class), s.entry.options(plainModule), s.entry.options(scramModule)) {
		if options["username"] == "" {
			continue
		}
		if options["password"] == "" {
			return nil, fmt.Errorf("%s: there is a username but no password", s.entry.source)
		}
		return options, nil
	}
	return nil, fmt.Errorf(`%s: there is no username to log in with; example: %s%s.%s required username="alice" password="alice-secret";`,
		s.entry.source, kafkaSecurity, strings.ToLower(strings.TrimSuffix(class, "LoginModule")), class)
}
