package console

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/config"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/ops/admin/client"
)

// accessMode says whose rights a viewer gets.
type accessMode int

const (
	anonymous      accessMode = iota // those of any client without credentials
	ownCredentials                   // the operator's, for whoever has the printed token
	signIn                           // those of the credentials that the viewer enters
)

// Cluster says how the console reaches Kafka.
type Cluster struct {
	Bootstrap string

	mode       accessMode
	configFile string
	props      client.Properties
	mechanisms []string // offered at sign-in; the first is preselected

	registryProps client.Properties // all of the tool's, also where users sign in
}

func signInMechanisms() []string {
	return []string{scramSHA512, scramSHA256, plainMechanism, oauthBearer}
}

// ClusterOfTool reads a tool's --command-config, which may be "". Users sign in if it asks for SASL and has no credentials,
// or if forceSignIn is set.
func ClusterOfTool(bootstrap, configFile string, forceSignIn bool, logger *slog.Logger) (Cluster, error) {
	props, err := client.Load(configFile, nil)
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{Bootstrap: bootstrap, configFile: configFile, props: props, registryProps: props}
	protocol := props.Protocol()
	usesSASL := protocol == "SASL_PLAINTEXT" || protocol == "SASL_SSL"
	switch {
	case forceSignIn && !usesSASL:
		return c, errors.New("--sign-in needs security.protocol=SASL_SSL or SASL_PLAINTEXT in the file of --command-config")
	case usesSASL && (forceSignIn || !hasSASLCredentials(props)):
		if hasSASLCredentials(props) || hasKeystore(props) {
			logger.Warn("users sign in, so the credentials and the keystore of --command-config are not used", "file", configFile)
		}
		mechanisms := signInMechanisms()
		if i := slices.Index(mechanisms, config.Trim(props["sasl.mechanism"])); i >= 0 {
			mechanisms[0], mechanisms[i] = mechanisms[i], mechanisms[0]
		}
		c, err = signInCluster(bootstrap, props, mechanisms, logger)
		c.registryProps = props
		return c, err
	case usesSASL, protocol == "SSL" && hasKeystore(props):
		c.mode = ownCredentials
	}
	// Bad settings are an error now, instead of on every page.
	probe, err := client.Open(client.Options{Bootstrap: bootstrap}, props)
	if err != nil {
		return c, err
	}
	probe.Close()
	return c, nil
}

func hasSASLCredentials(p client.Properties) bool {
	return config.Trim(p["sasl.jaas.config"]) != "" || config.Trim(p["sasl.oauthbearer.token.endpoint.url"]) != "" ||
		config.Trim(p["sasl.mechanism"]) == "GSSAPI" || client.Host().Properties["java.security.auth.login.config"] != ""
}

func hasKeystore(p client.Properties) bool {
	for key, value := range p {
		if strings.HasPrefix(key, "ssl.keystore.") && key != "ssl.keystore.type" && config.Trim(value) != "" {
			return true
		}
	}
	return false
}

// withoutIdentity keeps the settings that cannot identify a client. It lists what stays, so that a new kind of
// credential is left out by default.
func withoutIdentity(all map[string]string) client.Properties {
	kept := maps.Clone(all)
	maps.DeleteFunc(kept, func(key, _ string) bool {
		return !strings.HasPrefix(key, "ssl.truststore.") && !slices.Contains([]string{
			"security.protocol", "ssl.endpoint.identification.algorithm", "ssl.enabled.protocols", "ssl.protocol", "ssl.cipher.suites",
			"request.timeout.ms", "default.api.timeout.ms",
		}, key)
	})
	return kept
}

func signInCluster(bootstrap string, settings map[string]string, mechanisms []string, logger *slog.Logger) (Cluster, error) {
	c := Cluster{Bootstrap: bootstrap, mode: signIn, configFile: "client.properties", props: withoutIdentity(settings), mechanisms: mechanisms}
	if bootstrap != "" {
		if err := client.CheckAddresses(bootstrap); err != nil {
			return c, err
		}
	}
	if c.props.Protocol() != "SASL_SSL" {
		return c, nil
	}
	_, err := tlsconfig.Tool(c.props, tlsconfig.Environment{JavaProperties: client.Host().Properties, Logger: logger})
	return c, err
}

// ClusterOfNode chooses the listener through which a node's own console connects, and leaves Bootstrap to the caller.
// It returns an error unless viewers can get no more rights than any client of the cluster.
func ClusterOfNode(static *config.Static, node *config.Node, logger *slog.Logger) (c Cluster, listener string, err error) {
	const elsewhere = "run weir console --bootstrap-server HOST:PORT --command-config FILE instead"
	if !node.Broker {
		return c, "", errors.New("--console needs a broker, and this node is only a controller; " + elsewhere)
	}
	var preferred, others []config.Listener
	for _, l := range node.DataListeners() {
		if l.Name == node.InterBroker {
			others = append(others, l)
		} else {
			preferred = append(preferred, l)
		}
	}
	effective := config.NewEffective(static, nil, nil)
	settingsOf := func(l config.Listener) map[string]string {
		settings := effective.ForListener(l.Name)
		settings["security.protocol"] = l.Protocol
		return settings
	}
	secured := static.Authorizer()
	for _, l := range slices.Concat(preferred, others) {
		settings := settingsOf(l)
		secured = secured || l.SASL() || l.TLS() && asksForCertificate(settings["ssl.client.auth"])
		// On a SASL listener only the setting with the listener's prefix counts.
		clientAuth, _ := static.Raw("listener.name." + strings.ToLower(l.Name) + ".ssl.client.auth")
		advertised := slices.ContainsFunc(node.Advertised, func(a config.Listener) bool { return a.Name == l.Name })
		if !advertised || !l.SASL() || l.TLS() && strings.EqualFold(config.Trim(clientAuth), "required") {
			continue
		}
		if mechanisms := enabledMechanisms(settings); len(mechanisms) > 0 {
			c, err = signInCluster("", settings, mechanisms, logger)
			return c, l.Name, err
		}
	}
	if secured {
		return c, "", errors.New("--console on a secured node needs an advertised SASL listener with PLAIN, SCRAM or OAUTHBEARER that does " +
			"not require client certificates: users sign in there, because the console never acts as the node. Add one, or " + elsewhere)
	}
	// Nothing is secured, so all listeners give the same rights. The node is sure to reach the inter-broker addresses.
	l := slices.Concat(others, preferred)[0]
	return Cluster{mode: anonymous, props: withoutIdentity(settingsOf(l))}, l.Name, nil
}

func asksForCertificate(clientAuth string) bool {
	clientAuth = strings.ToLower(config.Trim(clientAuth))
	return clientAuth != "" && clientAuth != "none"
}

func enabledMechanisms(settings map[string]string) []string {
	enabled := strings.Split(settings["sasl.enabled.mechanisms"], ",")
	return slices.DeleteFunc(signInMechanisms(), func(name string) bool {
		return !slices.ContainsFunc(enabled, func(e string) bool { return config.Trim(e) == name })
	})
}
