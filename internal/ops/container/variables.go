package container

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
)

// Variables is the environment, by name.
type Variables map[string]string

// serviceLink matches NAME=value as Kubernetes and Docker's links set it for other services.
var serviceLink = lazy.Regexp(`^\w+_(SERVICE_(HOST|PORT\w*)=|PORT_\d+_(TCP|UDP)\w*=|PORT=(tcp|udp)://)`)

// Read returns the variables of NAME=value entries, without those that are blank or describe other services.
func Read(environ []string) Variables {
	v := Variables{}
	for _, entry := range environ {
		if name, value, _ := strings.Cut(entry, "="); strings.TrimSpace(value) != "" && !serviceLink().MatchString(entry) {
			v[name] = value
		}
	}
	return v
}

// matching returns the sorted names that match.
func (v Variables) matching(pattern *regexp.Regexp) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v)), func(name string) bool { return !pattern.MatchString(name) })
}

var (
	javaOptions     = lazy.Regexp(`^(KAFKA_(JMX_|JVM_PERFORMANCE_)?OPTS|EXTRA_ARGS|(SERVER_)?JVMFLAGS|JAVA_TOOL_OPTIONS|(JDK)?_JAVA_OPTIONS)$`)
	exporterAddress = lazy.Regexp(`^(?:(\[[0-9a-fA-F:]+]|[\w.-]+):)?(\d{1,5}):`)
	commandVariable = lazy.Regexp(`^(HOSTNAME|PORT|BROKER_ID|RACK)_COMMAND$`)
)

// AgentWarnings returns a warning for each Java agent. It leaves out the agent's arguments, which may hold a password.
func (v Variables) AgentWarnings() (warnings []string) {
	for _, name := range v.matching(javaOptions()) {
		for option := range strings.FieldsSeq(v[name]) {
			agent, ok := strings.CutPrefix(strings.Trim(option, `"'`), "-javaagent:")
			if !ok {
				continue
			}
			jar, arguments, _ := strings.Cut(agent, "=")
			example := "127.0.0.1:9404"
			if address := exporterAddress().FindStringSubmatch(arguments); address != nil {
				example = cmp.Or(address[1], "0.0.0.0") + ":" + address[2]
			}
			warnings = append(warnings, fmt.Sprintf("%s: -javaagent:%s has no effect, because Weir has no JVM. For Prometheus metrics, "+
				"set weir.metrics.listener=%s (with --from-env, KAFKA_WEIR_METRICS_LISTENER)", name, config.OneLine(path.Base(jar)), example))
		}
	}
	return warnings
}

// CommandWarnings returns a warning for each variable whose command wurstmeister's image runs to compute a setting.
func (v Variables) CommandWarnings() (warnings []string) {
	for _, name := range v.matching(commandVariable()) {
		warnings = append(warnings, name+" is not run; write its result into the KAFKA_* variable that needs it")
	}
	return warnings
}
