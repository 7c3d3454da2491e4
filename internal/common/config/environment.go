package config

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Conventions of Apache Kafka's container image.
const (
	// ImageFile is read, if it exists, when no file is given.
	ImageFile = "/mnt/shared/config/server.properties"
	// ImageClusterID is the cluster id without CLUSTER_ID. It is fixed, so that the nodes of a compose file agree on it.
	ImageClusterID = "5L6g3nShT-eMCtK--X86sw"
	// ImageLogDir is the directory of a single node that has no volume.
	ImageLogDir = "/tmp/kraft-combined-logs"

	imageSecrets = "/etc/kafka/secrets/"
	// localController is the controller listener that a single node gets unasked. It has no authentication, even if the clients'
	// listeners have, and no other node needs it.
	localController = "127.0.0.1:9093"
	variablePrefix  = "KAFKA_"
	defaultsPlace   = "defaults"
)

var (
	// jvmVariable matches variables that tune the JVM, JMX or Log4j.
	jvmVariable = regexp.MustCompile(`^KAFKA_((HEAP|LOG4J|JVM_PERFORMANCE|GC_LOG)_OPTS|JMX_.*|LOG4J_LOGGERS|TOOLS_LOG4J_LOGLEVEL)$`)
	// otherVariable matches those that are read elsewhere or describe the installation.
	otherVariable = regexp.MustCompile(`^KAFKA_(OPTS|LOG4J_ROOT_LOGLEVEL|VERSION|HOME|CREATE_TOPICS(_SEPARATOR)?)$`)
	// serviceLink matches NAME=value as Kubernetes sets it for a service whose name starts with kafka.
	serviceLink = regexp.MustCompile(`^KAFKA_(\w+_)?(SERVICE_(HOST|PORT\w*)=|PORT_\d+_(TCP|UDP)\w*=|PORT=(tcp|udp)://)`)
	// listenerHost matches the host of each entry in a list of listeners.
	listenerHost = regexp.MustCompile(`://(\[[^\]]*\]|[^:,]*):`)
)

// keyOfVariable turns KAFKA_A_B__C___D into a.b_c-d.
func keyOfVariable(name string) string {
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(strings.TrimPrefix(name, variablePrefix)))
}

// settingVariables returns the KAFKA_* variables that can be settings, by name.
func settingVariables(environ []string) map[string]string {
	vars := map[string]string{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, variablePrefix) && !otherVariable.MatchString(name) && !serviceLink.MatchString(entry) {
			vars[name] = value
		}
	}
	return vars
}

// UnreadVariables returns the names of the variables that would set a known key if the environment were read.
// It leaves out those that the file reads through a config provider.
func (s *Static) UnreadVariables(environ []string) (names []string) {
	vars := settingVariables(environ)
	for _, set := range s.settings {
		if set.source != nil {
			for _, r := range findReferences(set.source.written) {
				delete(vars, r.key)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		key := keyOfVariable(name)
		if _, _, known := settingKey(key); known || isAuthorizerKey(key) || key == keyConnect || secretKeys()[name] != "" {
			names = append(names, name)
		}
	}
	return names
}

// secretKeys maps the variables that name a file in imageSecrets to the key that gets the file's path or content.
func secretKeys() map[string]string {
	return map[string]string{
		"KAFKA_SSL_KEYSTORE_FILENAME":      "ssl.keystore.location",
		"KAFKA_SSL_KEYSTORE_CREDENTIALS":   "ssl.keystore.password",
		"KAFKA_SSL_KEY_CREDENTIALS":        "ssl.key.password",
		"KAFKA_SSL_TRUSTSTORE_FILENAME":    "ssl.truststore.location",
		"KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "ssl.truststore.password",
	}
}

// withEnvironment returns the file's settings followed by those of the environment.
func (l *loader) withEnvironment(h Host, file []setting, environ []string) []setting {
	vars := settingVariables(environ)
	all := slices.Concat(file, l.parseVariables(vars))
	for _, name := range slices.Sorted(maps.Keys(secretKeys())) {
		if vars[name] != "" {
			all = append(all, l.readSecret(h, name, vars, all)...)
		}
	}
	if advertised := vars["KAFKA_ADVERTISED_LISTENERS"]; advertised != "" && vars["KAFKA_LISTENERS"] == "" &&
		vars["KAFKA_PROCESS_ROLES"] != "controller" && lastValue(file, "listeners") == "" {
		listeners := listenerHost.ReplaceAllString(advertised, "://0.0.0.0:")
		if isSingleNode(all) {
			listeners += ",CONTROLLER://" + localController
		}
		all = append(all, l.parseVariable("KAFKA_ADVERTISED_LISTENERS", "listeners", listeners)...)
	}
	if len(file) == 0 && isSingleNode(all) {
		all = append(singleNodeDefaults(all), all...)
	}
	return all
}

// parseVariables returns the settings of the variables that stand for one key each.
func (l *loader) parseVariables(vars map[string]string) (all []setting) {
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		key := keyOfVariable(name)
		switch {
		case jvmVariable.MatchString(name):
			l.ignore(setting{key: name}, "%s has no effect: Weir has no JVM, JMX or Log4j", name)
		case secretKeys()[name] != "":
		case vars[name] == "" && (key == "listeners" || key == "advertised.listeners"):
		default:
			all = append(all, l.parseVariable(name, key, vars[name])...)
		}
	}
	return all
}

// parseVariable reads a value as a line of a properties file, so escapes and continued lines work as in Apache Kafka's image.
func (l *loader) parseVariable(name, key, value string) []setting {
	settings, err := parseProperties(name, key+"="+value)
	l.problems.add(err)
	if len(settings) == 0 {
		return nil
	}
	settings[0].line = 0 // the variable's name is the whole place
	// A further line is a setting of its own. If its key is unknown, it is more likely the rest of a secret, so it is not shown.
	further := slices.DeleteFunc(slices.Clone(settings[1:]), func(s setting) bool {
		_, _, known := settingKey(s.key)
		return !known && !isAuthorizerKey(s.key) && !strings.HasPrefix(s.key, providerPrefix)
	})
	if dropped := len(settings) - 1 - len(further); dropped > 0 {
		l.ignore(setting{key: name}, "%s has %d more lines without effect; end a line with \\ to continue the value", name, dropped)
	}
	return append(settings[:1], further...)
}

// readSecret returns the setting for a variable of secretKeys. Apache Kafka's image reads these only if an advertised listener
// is named like SSL, and the trust store's only with client authentication. Otherwise they neither override nor fail here.
func (l *loader) readSecret(h Host, name string, vars map[string]string, all []setting) []setting {
	key, value := secretKeys()[name], imageSecrets+vars[name]
	required := strings.Contains(vars["KAFKA_ADVERTISED_LISTENERS"], "SSL://") &&
		(!strings.Contains(name, "TRUSTSTORE") || strings.Contains(vars["KAFKA_SSL_CLIENT_AUTH"], "requ"))
	if !required && lastValue(all, key) != "" {
		l.ignore(setting{key: name}, "%s has no effect: %s is set", name, key)
		return nil
	}
	if strings.HasSuffix(name, "_FILENAME") {
		return l.parseVariable(name, key, value)
	}
	if h.ReadFile != nil {
		if data, err := h.ReadFile(value); err == nil {
			return l.parseVariable(name, key, strings.TrimRight(string(data), "\r\n"))
		}
	}
	// The message omits the file's name, because people put the password itself into these variables.
	const reason = "it must name a readable file in " + imageSecrets + " that holds the password"
	if required {
		l.problems.add(&Error{File: name, Reason: reason})
	} else {
		l.ignore(setting{key: name}, "%s has no effect: %s", name, reason)
	}
	return nil
}

func lastValue(all []setting, key string) string {
	for _, s := range slices.Backward(all) {
		if s.key == key {
			return Trim(s.value)
		}
	}
	return ""
}

// isSingleNode reports whether nothing is said about roles or other nodes.
func isSingleNode(all []setting) bool {
	return !slices.ContainsFunc(all, func(s setting) bool {
		return slices.Contains([]string{"process.roles", keyConnect, "controller.quorum.voters", "controller.quorum.bootstrap.servers"}, s.key)
	})
}

// singleNodeDefaults returns the node that the image runs without variables, adjusted to those that are given.
func singleNodeDefaults(given []setting) (defaults []setting) {
	add := func(key, value string) {
		defaults = append(defaults, setting{key: key, value: value, file: defaultsPlace})
	}
	id := cmp.Or(lastValue(given, "node.id"), lastValue(given, "broker.id"), "1")
	controller := localController
	for _, entry := range splitList(lastValue(given, "listeners")) {
		if address, ok := strings.CutPrefix(entry, "CONTROLLER://"); ok {
			controller = strings.TrimPrefix(address, "0.0.0.0")
		}
	}
	if strings.HasPrefix(controller, ":") {
		controller = "localhost" + controller
	}
	add("process.roles", "broker,controller")
	add("node.id", id)
	add("controller.listener.names", "CONTROLLER")
	add("controller.quorum.voters", id+"@"+controller)
	if lastValue(given, "listeners") == "" {
		add("listeners", "PLAINTEXT://:9092,CONTROLLER://"+localController)
		add("advertised.listeners", "PLAINTEXT://localhost:9092")
	}
	if lastValue(given, "log.dir") == "" {
		add("log.dirs", ImageLogDir)
	}
	return defaults
}
