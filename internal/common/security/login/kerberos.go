package login

import (
	"fmt"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/kerberos"
)

// Replays remembers the Kerberos logins that a node has accepted. The zero value is ready to use.
type Replays = kerberos.ReplayCache

func kerberosServer(s *setup) (sasl.Mechanism, error) {
	o, err := s.kerberosOptions()
	if err != nil {
		return nil, err
	}
	server, err := kerberos.NewServer(o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.entry.source, err)
	}
	return server, nil
}

func kerberosClient(s *setup) (kgosasl.Mechanism, error) {
	o, err := s.kerberosOptions()
	if err != nil {
		return nil, err
	}
	client, err := kerberos.NewClient(o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.entry.source, err)
	}
	return client, nil
}

func (s *setup) kerberosOptions() (kerberos.Options, error) {
	module, err := s.entry.only(kerberosModule)
	if err != nil {
		return kerberos.Options{}, fmt.Errorf("%w for GSSAPI, which is the default mechanism", err)
	}
	for _, file := range [][2]string{{"useKeyTab", "keyTab"}, {"useTicketCache", "ticketCache"}} {
		if strings.EqualFold(module[file[0]], "true") {
			if err := s.checkFile(file[1], module[file[1]]); err != nil {
				return kerberos.Options{}, err
			}
		}
	}
	return kerberos.Options{
		Module: module, Settings: s.settings, Properties: s.Properties, Clock: s.Clock, Logger: s.Logger, Replays: s.Replays,
	}, nil
}
