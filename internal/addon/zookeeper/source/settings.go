package source

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"

	"weir/internal/addon/zookeeper/discover"
	"weir/internal/common/config"
	"weir/internal/common/security/jaas"
	"weir/internal/common/security/tlsconfig"
)

// Settings say how to reach ZooKeeper.
type Settings struct {
	discover.Connect
	tls   *tls.Config // nil without TLS
	login *login      // nil without SASL
}

// UsesTLS reports whether the connection is encrypted.
func (s *Settings) UsesTLS() bool { return s.tls != nil }

// NewSettings connects as a broker with these settings and this JVM would.
func NewSettings(broker map[string]string, host config.Host, log *slog.Logger) (*Settings, error) {
	broker = maps.Clone(broker)
	maps.DeleteFunc(broker, func(key, _ string) bool { // the other keys may need a provider that Weir lacks
		return !strings.HasPrefix(key, "zookeeper.") && !strings.HasPrefix(key, "config.providers")
	})
	broker, err := host.Resolve(broker)
	if err != nil {
		return nil, err
	}
	connect, err := discover.Parse(broker["zookeeper.connect"])
	if err != nil {
		return nil, fmt.Errorf("zookeeper.connect: %w", err)
	}
	s := &Settings{Connect: connect}
	if s.tls, err = readTLS(broker, host.Properties, log); err != nil {
		return nil, fmt.Errorf("zookeeper.ssl.*: %w", err)
	}
	s.login, err = readLogin(host)
	return s, err
}

// readTLS takes each setting from the broker's file, or else from ZooKeeper's own Java property.
func readTLS(broker, java map[string]string, log *slog.Logger) (*tls.Config, error) {
	lookup := func(key, property string) (string, bool) {
		if value, set := broker["zookeeper."+key]; set {
			return config.Trim(value), true
		}
		value, set := java["zookeeper."+property]
		return value, set
	}
	if enable, _ := lookup("ssl.client.enable", "client.secure"); !config.IsTrue(enable) {
		return nil, nil
	}
	settings := map[string]string{}
	for key, property := range map[string]string{
		"ssl.keystore.location": "ssl.keyStore.location", "ssl.keystore.password": "ssl.keyStore.password", "ssl.keystore.type": "ssl.keyStore.type",
		"ssl.truststore.location": "ssl.trustStore.location", "ssl.truststore.password": "ssl.trustStore.password",
		"ssl.truststore.type": "ssl.trustStore.type", "ssl.protocol": "ssl.protocol", "ssl.enabled.protocols": "ssl.enabledProtocols",
		"ssl.cipher.suites": "ssl.ciphersuites", "ssl.endpoint.identification.algorithm": "ssl.hostnameVerification",
	} {
		if value, set := lookup(key, property); set {
			settings[key] = value
		}
	}
	switch key := "ssl.endpoint.identification.algorithm"; strings.ToLower(settings[key]) { // the Java property is a boolean
	case "true":
		settings[key] = "https"
	case "false":
		settings[key] = ""
	}
	for _, store := range []string{"ssl.keystore.", "ssl.truststore."} {
		if settings[store+"type"] == "" && strings.HasSuffix(strings.ToLower(settings[store+"location"]), ".pem") {
			settings[store+"type"] = "PEM" // ZooKeeper goes by the file's name
		}
	}
	for _, check := range []string{"crl", "ocsp"} {
		if enable, _ := lookup("ssl."+check+".enable", "ssl."+check); config.IsTrue(enable) {
			log.Warn("ZooKeeper's certificate is not checked for revocation", "key", "zookeeper.ssl."+check+".enable")
		}
	}
	return tlsconfig.Tool(settings, tlsconfig.Environment{JavaProperties: java, Logger: log})
}

// readLogin returns the login of the JAAS file's section for ZooKeeper, or nil if there is none.
func readLogin(host config.Host) (*login, error) {
	path := strings.TrimPrefix(strings.TrimPrefix(host.Properties[jaas.FileProperty], "="), "file:")
	if path == "" || strings.EqualFold(host.Properties["zookeeper.sasl.client"], "false") {
		return nil, nil
	}
	text, err := host.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("the JAAS file: %w", err)
	}
	sections, err := jaas.ParseFile(string(text), host.Properties)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	name := cmp.Or(host.Properties["zookeeper.sasl.clientconfig"], "Client")
	if len(sections[name]) == 0 {
		return nil, nil
	}
	m := sections[name][0]
	if strings.HasSuffix(m.Class, "Krb5LoginModule") {
		return nil, errors.New("the broker logs in to ZooKeeper with Kerberos, which weir adopt cannot do. If ZooKeeper lets anyone read, add " +
			"-Dzookeeper.sasl.client=false to KAFKA_OPTS. Otherwise start a temporary ZooKeeper with -Dzookeeper.skipACL=yes on a copy of " +
			"its data, taken after the brokers have stopped, and also pass --override zookeeper.connect=ADDRESS/CHROOT")
	}
	if m.Options["username"] == "" {
		return nil, fmt.Errorf("%s: the section %s has no username", path, name)
	}
	return &login{user: m.Options["username"], password: m.Options["password"]}, nil
}
