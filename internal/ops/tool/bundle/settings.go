package bundle

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/profile"
)

const (
	// All mechanisms share one set of names, and an identity provider may well have a user "admin".
	adminUser   = "weir-admin"
	nodeSubject = "weir-node"
	mechanism   = "SCRAM-SHA-512"
	loginModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

	controllersKey = "controller.quorum.bootstrap.servers"
)

// settingsText is a properties file that is being written.
type settingsText struct {
	strings.Builder
	keys  map[string]bool
	edits edits // these keys are left out
}

func (t *settingsText) comment(text string) { t.WriteString("\n# " + text + "\n") }

func (t *settingsText) set(key string, values ...string) {
	t.keys[key] = true
	if _, isEdited := t.edits[key]; !isEdited {
		t.WriteString(profile.Format(map[string]string{key: strings.Join(values, ",")}))
	}
}

// renderSettings returns a node's server.properties, which Apache Kafka can read too.
func (l *Layout) renderSettings(n Node, changes edits) ([]byte, error) {
	t := &settingsText{keys: map[string]bool{}, edits: changes}
	fmt.Fprintf(t, "# Node %d on %s. You may edit this file.\n", n.ID, n.Host)
	l.writeIdentity(t, n)
	l.writeListeners(t, n)
	l.writeSecurity(t, n)
	own := map[string]string{"auto.create.topics.enable": "false"}
	for _, setting := range l.Settings {
		key, value, found := strings.Cut(setting, "=")
		key = strings.TrimSpace(key)
		if !found || key == "" {
			return nil, fmt.Errorf("--set needs KEY=VALUE, not %+q", setting)
		}
		if t.keys[key] {
			return nil, fmt.Errorf("--set %s: the bundle depends on this key; edit its server.properties instead", key)
		}
		own[key] = value
	}
	for key, value := range changes {
		delete(own, key)
		if value != nil {
			own[key] = *value
		}
	}
	t.comment("Further settings.")
	t.WriteString(profile.Format(own))
	return []byte(t.String()), nil
}

func (l *Layout) writeIdentity(t *settingsText, n Node) {
	var dirs []string
	patterns := n.DataDirs
	if len(patterns) == 0 {
		patterns = l.DataDirs
	}
	if !n.Broker {
		patterns = patterns[:1]
	}
	for _, dir := range patterns {
		dirs = append(dirs, n.expand(dir))
	}
	t.set("node.id", fmt.Sprint(n.ID))
	t.set("process.roles", n.listRoles()...)
	t.set("log.dirs", dirs...)
	if n.Rack != "" {
		t.set("broker.rack", n.Rack)
	}
	t.set(controllersKey, l.listAddresses("controller", isController)...)
	if n.Controller {
		t.set("controller.quorum.auto.join.enable", "true")
	}
}

func (l *Layout) writeListeners(t *settingsText, n Node) {
	// Some systems map their own name to a loopback address, so a node does not bind by name.
	bind := ""
	if ip, err := netip.ParseAddr(n.Host); err == nil && ip.IsLoopback() || n.Host == "localhost" {
		bind = n.Host
	}
	var ports, bound, advertised []string
	if n.Broker {
		ports = append(ports, "client", "broker")
	}
	if n.Controller {
		ports = append(ports, "controller")
	}
	for _, port := range ports {
		scheme := strings.ToUpper(port) + "://"
		bound = append(bound, scheme+l.address(bind, port))
		advertised = append(advertised, scheme+l.address(n.Host, port))
	}
	t.comment("Applications connect to CLIENT. The other listeners are for nodes.")
	t.set("listeners", bound...)
	t.set("advertised.listeners", advertised...)
	t.set("listener.security.protocol.map", "CLIENT:SASL_SSL", "BROKER:SSL", "CONTROLLER:SSL")
	t.set("inter.broker.listener.name", "BROKER")
	t.set("controller.listener.names", "CONTROLLER")
	t.set("weir.metrics.listener", l.address(bind, "metrics"))
	if n.Broker {
		t.set(config.KeyRegistryListener, l.address(bind, "registry"))
	}
}

func (l *Layout) writeSecurity(t *settingsText, n Node) {
	dir := n.expand(l.ConfigDir)
	t.comment("Nodes identify each other by certificate. Whoever has one from this authority is a super user.")
	t.set("ssl.keystore.type", "PEM")
	t.set("ssl.keystore.location", filepath.Join(dir, nodeKeyFile))
	t.set("ssl.truststore.type", "PEM")
	t.set("ssl.truststore.location", filepath.Join(dir, authorityFile))
	t.set("listener.name.broker.ssl.client.auth", "required")
	t.set("listener.name.controller.ssl.client.auth", "required")
	t.set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	t.set("super.users", "User:"+adminUser+";User:CN="+nodeSubject)
	if !n.Broker {
		return
	}
	t.comment("Clients log in with a password, and may do only what an ACL allows.")
	t.set("sasl.enabled.mechanisms", mechanism)
	t.set("listener.name.client."+strings.ToLower(mechanism)+".sasl.jaas.config", loginModule+";")
	if l.Certificates != "" {
		t.set("listener.name.client.ssl.keystore.location", filepath.Join(dir, clientKeyFile))
		t.set("listener.name.client.ssl.truststore.location", filepath.Join(dir, clientAuthorityFile))
	}
}

// readSettings reads a node's file as its start would.
func readSettings(name string, text []byte) *config.Report {
	return client.Host().Check(config.Input{Name: name, Text: text})
}

// makeAdminSettings embeds the authority, so that the settings work on any machine.
func (l *Layout) makeAdminSettings(password string, authority []byte) map[string]string {
	return map[string]string{
		"bootstrap.servers":           strings.Join(l.listAddresses("client", isBroker), ","),
		"security.protocol":           "SASL_SSL",
		"ssl.truststore.type":         "PEM",
		"ssl.truststore.certificates": string(authority),
		"sasl.mechanism":              mechanism,
		"sasl.jaas.config":            fmt.Sprintf("%s username=%q password=%q;", loginModule, adminUser, password),
	}
}
