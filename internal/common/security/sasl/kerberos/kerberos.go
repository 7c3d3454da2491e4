// Package kerberos implements the SASL mechanism GSSAPI (RFC 4752) over Kerberos 5 (RFC 4121), without a security layer.
// Server accepts tickets with the keys of a keytab. Client gets tickets with a keytab or from a ticket cache.
// gokrb5 supplies the ciphers, the Kerberos messages and the exchanges with the KDC. Only AES keys are supported.
package kerberos

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"weir/internal/common/base/clock"
)

// Name is the mechanism's name in SaslHandshake.
const Name = "GSSAPI"

// Options configure a Server or a Client.
type Options struct {
	// Module holds the options of the Krb5LoginModule entry in the JAAS configuration.
	Module map[string]string
	// Settings are a listener's settings or a client's properties; the sasl.kerberos.* keys are read.
	Settings map[string]string
	// Properties are the -D properties of KAFKA_OPTS; the java.security.krb5.* keys are read.
	Properties map[string]string
	Clock      clock.Clock
	// Logger gets the failures of background renewals; it may be nil.
	Logger *slog.Logger
	// Replays should be shared by the servers of one node, so that a login on one listener cannot be repeated on another.
	// A server has its own if this is nil.
	Replays *ReplayCache
}

func (o Options) enabled(option string) bool { return strings.EqualFold(o.Module[option], "true") }

// serviceName returns the first part of the principals of the nodes.
func (o Options) serviceName() (string, error) {
	inModule, inSettings := o.Module["serviceName"], strings.TrimSpace(o.Settings["sasl.kerberos.service.name"])
	switch {
	case inModule == "" && inSettings == "":
		return "", errors.New("GSSAPI needs sasl.kerberos.service.name, or serviceName in the JAAS configuration; it is usually kafka")
	case inModule == "":
		return inSettings, nil
	case inSettings != "" && inSettings != inModule:
		return "", fmt.Errorf("sasl.kerberos.service.name is %q, but serviceName in the JAAS configuration is %q", inSettings, inModule)
	}
	return inModule, nil
}

// guard returns a panic of f as an error. gokrb5 indexes into its input without checking lengths.
func guard(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("malformed Kerberos data: %v", r)
		}
	}()
	return f()
}
