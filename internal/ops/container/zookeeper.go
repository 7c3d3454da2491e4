package container

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/zookeeper/bootstrap"
	"weir/internal/common/base/lazy"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/security/jaas"
)

// Confluent's image has ZOOKEEPER_* variables. Docker's official image and Bitnami's have ZOO_*.
var (
	zooKeeperVariable = lazy.Regexp(`^ZOO(KEEPER)?_`)
	// serviceVariable matches those that only a ZooKeeper server has.
	serviceVariable = lazy.Regexp(`^(ZOOKEEPER_((SECURE_)?CLIENT_PORT|SERVER_ID|SERVERS)|` +
		`ZOO_(MY_ID|SERVER_ID|SERVERS|PORT|PORT_NUMBER|ENABLE_AUTH)|ALLOW_ANONYMOUS_LOGIN)$`)
	// nodeVariable matches those that only a Kafka node has.
	nodeVariable = lazy.Regexp(`^KAFKA_(CFG_\w+|PROCESS_ROLES|ZOOKEEPER_CONNECT|(ADVERTISED_)?LISTENERS|(NODE|BROKER)_ID|` +
		`LOG_DIRS?|CONTROLLER_QUORUM_(VOTERS|BOOTSTRAP_SERVERS))$`)
	// securitySwitch matches the variables and Java properties that turn on TLS or authentication, but not those that only tune them.
	securitySwitch = lazy.Regexp(`(?i)^(ZOO_|ZOOKEEPER[_.])(SECURE_?CLIENT_?PORT|AUTH_?PROVIDER.*|.*REQUIRE_?CLIENT.*|ENFORCE.AUTH.ENABLED|` +
		`SSL_?QUORUM|QUORUM.AUTH.*SASL|ENABLE_(QUORUM_)?AUTH|TLS_(CLIENT|QUORUM)_ENABLE|SASL_ENABLED)$`)
)

// ZooKeeperVariables returns the names of the variables that describe a ZooKeeper server.
func (v Variables) ZooKeeperVariables() []string { return v.matching(serviceVariable()) }

// DescribesKafkaNode reports whether a variable gives the role, id, listeners or directories of a Kafka node.
func (v Variables) DescribesKafkaNode() bool { return len(v.matching(nodeVariable())) > 0 }

// LoadZooKeeperService returns the controller that takes the place of a ZooKeeper service. KAFKA_* variables set Kafka's keys on it.
func LoadZooKeeperService(h config.Host, environ, overrides []string, volumes Volumes) (*bootstrap.Ensemble, []config.Warning, error) {
	v := Read(environ)
	if err := v.refuseSecurity(); err != nil {
		return nil, nil, err
	}
	own, unused := v.zooKeeperSettings()
	kafka, warnings, err := config.VariableSettings(environ)
	if err != nil {
		return nil, warnings, err
	}
	if unused != nil {
		warnings = append(warnings, config.Warning{Message: "these variables have no effect on a controller: " + strings.Join(unused, ", ")})
	}
	last, err := config.ParseSettings("", nil, overrides)
	if err != nil {
		return nil, warnings, err
	}
	all := slices.Concat(own, kafka, last)
	if !slices.ContainsFunc(all, func(s config.Setting) bool { return s.Key == "dataDir" }) {
		dir, err := volumes.ZooKeeperDir()
		if err != nil {
			return nil, warnings, err
		}
		all = append(all, config.Setting{Key: "dataDir", Value: dir})
	}
	ensemble, more, err := bootstrap.NewEnsemble(h, "environment", all, func(dataDir string) (string, error) {
		if id := cmp.Or(v["ZOOKEEPER_SERVER_ID"], v["ZOO_MY_ID"], v["ZOO_SERVER_ID"]); id != "" {
			return id, nil
		}
		id, err := vfs.ReadFile(volumes.FS, path.Join(dataDir, "myid"))
		if err != nil {
			return "", fmt.Errorf("%w; set ZOOKEEPER_SERVER_ID or ZOO_MY_ID instead", err)
		}
		return string(id), nil
	})
	return ensemble, append(warnings, more...), err
}

// refuseSecurity keeps a service that asks for TLS or authentication from starting without them.
func (v Variables) refuseSecurity() error {
	switches := maps.Clone(v)
	for _, name := range v.matching(javaOptions()) {
		maps.Copy(switches, jaas.SystemProperties(v[name]))
	}
	for _, name := range switches.matching(securitySwitch()) {
		if !slices.Contains([]string{"false", "no", "0"}, strings.ToLower(strings.TrimSpace(switches[name]))) {
			return &config.Error{File: name, Reason: "Weir's ZooKeeper listener has no TLS or authentication; " +
				"to secure a cluster, see docs/operate/security.md"}
		}
	}
	return nil
}

// zooKeeperSettings returns the keys of zookeeper.properties that the variables give, and the names of the other variables.
func (v Variables) zooKeeperSettings() (settings []config.Setting, unused []string) {
	keys := map[string]string{
		"CLIENT_PORT": "clientPort", "PORT": "clientPort", "PORT_NUMBER": "clientPort", "CLIENT_PORT_ADDRESS": "clientPortAddress",
		"DATA_DIR": "dataDir", "DATA_LOG_DIR": "dataLogDir", "PEER_TYPE": "peerType", "QUORUM_LISTEN_ON_ALL_IPS": "quorumListenOnAllIPs",
	}
	for _, name := range v.matching(zooKeeperVariable()) {
		switch _, short, _ := strings.Cut(name, "_"); {
		case keys[short] != "":
			settings = append(settings, config.Setting{Key: keys[short], Value: v[name], File: name})
		case short == "SERVERS":
			settings = append(settings, parseServers(name, v[name])...)
		case short == "CFG_EXTRA":
			for entry := range strings.FieldsSeq(v[name]) {
				key, value, _ := strings.Cut(entry, "=")
				settings = append(settings, config.Setting{Key: key, Value: value, File: name})
			}
		case short != "SERVER_ID" && short != "MY_ID":
			unused = append(unused, name)
		}
	}
	return settings, unused
}

var explicitID = lazy.Regexp(`^(.+:\d+)::(\d+)$`)

// parseServers returns the server.N lines of a list. Its entries are "server.N=ADDRESS", "ADDRESS::N", or addresses numbered from 1.
func parseServers(name, list string) (lines []config.Setting) {
	separators := ", \t\r\n"
	if !strings.Contains(list, "=") { // in a whole line, a semicolon comes before the client port
		separators += ";"
	}
	for i, entry := range strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		line := config.Setting{Key: "server." + strconv.Itoa(i+1), Value: entry, File: name}
		if key, value, ok := strings.Cut(entry, "="); ok && strings.HasPrefix(key, "server.") {
			line.Key, line.Value = key, value
		} else if parts := explicitID().FindStringSubmatch(entry); parts != nil {
			line.Key, line.Value = "server."+parts[2], parts[1]
		}
		lines = append(lines, line)
	}
	return lines
}
