package jaas

import (
	"errors"
	"strings"
)

// FileProperty is the Java system property that names the JAAS file.
const FileProperty = "java.security.auth.login.config"

// SystemProperties returns the -Dname=value arguments in a value of KAFKA_OPTS. Kafka's scripts split it at white space only,
// and the last value of a name wins.
func SystemProperties(kafkaOpts string) map[string]string {
	properties := map[string]string{}
	for arg := range strings.FieldsSeq(kafkaOpts) {
		if property, ok := strings.CutPrefix(arg, "-D"); ok {
			name, value, _ := strings.Cut(property, "=")
			properties[name] = value
		}
	}
	return properties
}

// expand replaces ${name} and ${/}. As in Java, ${{…}} and a reference without its closing brace are kept.
func expand(value string, properties map[string]string) (string, error) {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(value, "${")
		literal, end := strings.HasPrefix(after, "{"), "}"
		if literal {
			end = "}}"
		}
		name, rest, closed := strings.Cut(after, end)
		if !found || !closed {
			return out.String() + value, nil
		}
		out.WriteString(before)
		property, defined := properties[name]
		switch {
		case literal:
			out.WriteString("${" + name + end)
		case name == "/":
			out.WriteString(name)
		case defined:
			out.WriteString(property)
		default:
			return "", errors.New("a value refers to a ${property} that no -D argument in KAFKA_OPTS defines")
		}
		value = rest
	}
}
