package clientsettings

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/admin/client"
	"weir/internal/admin/profile"
	"weir/internal/cli"
)

// Library is a value of --client.
type Library string

// The libraries. ConfluentKafka is librdkafka for Python, where a module can also hold the authority and the registry.
const (
	Java           Library = "java"
	Librdkafka     Library = "librdkafka"
	ConfluentKafka Library = "confluent-kafka"
	KafkaPython    Library = "kafka-python"
	FranzGo        Library = "franz-go"
)

// Libraries returns the values of --client.
func Libraries() []string {
	return []string{string(Java), string(Librdkafka), string(ConfluentKafka), string(KafkaPython), string(FranzGo)}
}

const secretNote = "This file holds a password. Keep it private, and out of version control."

type setting struct{ key, value string }

func (l login) format(library Library, authorityFile string) (string, error) {
	switch library {
	case Java:
		return l.formatJava(), nil
	case Librdkafka:
		return l.formatLibrdkafka(authorityFile)
	case ConfluentKafka:
		return l.formatConfluentKafka()
	case KafkaPython:
		return l.formatKafkaPython(), nil
	case FranzGo:
		return l.formatFranzGo(), nil
	}
	return "", fmt.Errorf("there is no client %q", library)
}

func (l login) javaSettings() client.Properties {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	const module = `org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`
	settings := client.Properties{
		"bootstrap.servers": strings.Join(l.servers, ","),
		"security.protocol": l.protocol,
		"sasl.mechanism":    l.mechanism,
		"sasl.jaas.config":  fmt.Sprintf(module, quote(l.user), quote(l.password)),
	}
	trust := func(prefix string) {
		if l.authority != "" {
			settings[prefix+"ssl.truststore.type"] = "PEM"
			settings[prefix+"ssl.truststore.certificates"] = strings.TrimSuffix(l.authority, "\n")
		}
	}
	trust("")
	if l.registry != nil {
		settings["schema.registry.url"] = strings.Join(l.registry, ",")
		settings["basic.auth.credentials.source"] = "USER_INFO"
		settings["basic.auth.user.info"] = l.user + ":" + l.password
		trust("schema.registry.")
	}
	return settings
}

func (l login) formatJava() string {
	return "# " + secretNote + "\n" + profile.Format(l.javaSettings())
}

// cSpace is what C's isspace accepts.
const cSpace = " \t\n\v\f\r"

func (l login) librdkafkaSettings() ([]setting, error) {
	if strings.TrimLeft(l.password, cSpace) != l.password || strings.Contains(l.password, "\x00") {
		return nil, cli.Failf("librdkafka cannot use a password that begins with a space, or has a zero byte")
	}
	return []setting{
		{"bootstrap.servers", strings.Join(l.servers, ",")}, {"security.protocol", l.protocol},
		{"sasl.mechanism", l.mechanism}, {"sasl.username", l.user}, {"sasl.password", l.password},
	}, nil
}

// maxKcatLine is the longest line that kcat reads in one piece.
const maxKcatLine = 510

// formatLibrdkafka writes the lines that kcat -F reads. They have no escapes, so it refuses what kcat would change.
func (l login) formatLibrdkafka(authorityFile string) (string, error) {
	settings, err := l.librdkafkaSettings()
	if err != nil {
		return "", err
	}
	if authorityFile != "" {
		settings = append(settings, setting{"ssl.ca.location", authorityFile})
	}
	var text strings.Builder
	text.WriteString("# " + secretNote + "\n")
	for _, s := range settings {
		line := s.key + "=" + s.value
		if len(line) > maxKcatLine || strings.Trim(s.value, cSpace) != s.value || strings.Contains(s.value, "\n") ||
			strings.Contains(s.value, `\:`) || strings.Contains(s.value, `\=`) {
			return "", cli.Failf(`kcat would misread %s: its file takes no value that ends with a space, `+
				`has \: or \=, or makes a line of over %d bytes`, s.key, maxKcatLine)
		}
		text.WriteString(line + "\n")
	}
	if l.registry != nil {
		text.WriteString("# librdkafka has no registry client. Give yours the same login and authority, and:\n")
		for _, url := range l.registry {
			text.WriteString("# " + url + "\n")
		}
	}
	return text.String(), nil
}

// quotePython can use Go's quoting, whose escapes mean the same in Python for valid UTF-8.
func quotePython(text string) string { return strconv.QuoteToASCII(text) }

func (l login) formatConfluentKafka() (string, error) {
	settings, err := l.librdkafkaSettings()
	if err != nil {
		return "", err
	}
	for i, s := range settings {
		settings[i].value = quotePython(s.value)
	}
	if l.authority != "" {
		settings = append(settings, setting{"ssl.ca.pem", "AUTHORITY"})
	}
	return l.formatPython("Producer(kafka)", nil, settings), nil
}

func (l login) formatKafkaPython() string {
	var imports []string
	settings := []setting{
		{"bootstrap_servers", "[" + quoteEach(l.servers) + "]"}, {"security_protocol", quotePython(l.protocol)},
		{"sasl_mechanism", quotePython(l.mechanism)},
		{"sasl_plain_username", quotePython(l.user)}, {"sasl_plain_password", quotePython(l.password)},
	}
	if l.authority != "" {
		imports = append(imports, "ssl")
		settings = append(settings, setting{"ssl_context", "ssl.create_default_context(cadata=AUTHORITY)"})
	}
	return l.formatPython("KafkaProducer(**kafka)", imports, settings)
}

// formatPython returns a module. The values of kafka are Python expressions.
func (l login) formatPython(usage string, imports []string, kafka []setting) string {
	var text strings.Builder
	writeDict := func(comment, name string, settings []setting) {
		fmt.Fprintf(&text, "\n# For %s\n%s = {\n", comment, name)
		for _, s := range settings {
			fmt.Fprintf(&text, "    %q: %s,\n", s.key, s.value)
		}
		text.WriteString("}\n")
	}
	text.WriteString("# " + secretNote + "\n")
	if l.registry != nil && l.authority != "" {
		imports = append(imports, "tempfile")
	}
	for _, module := range imports {
		text.WriteString("import " + module + "\n")
	}
	if l.authority != "" {
		text.WriteString("\nAUTHORITY = \"\"\"\\\n" + l.authority + "\"\"\"\n")
	}
	writeDict(usage, "kafka", kafka)
	if l.registry == nil {
		return text.String()
	}
	registry := []setting{
		{"url", quotePython(strings.Join(l.registry, ","))},
		{"basic.auth.user.info", quotePython(l.user + ":" + l.password)},
	}
	if l.authority != "" {
		text.WriteString("\n# The registry's client reads an authority only from a file.\n" +
			"_authority = tempfile.NamedTemporaryFile(\"w\")\n_authority.write(AUTHORITY)\n_authority.flush()\n")
		registry = append(registry, setting{"ssl.ca.location", "_authority.name"})
	}
	writeDict("confluent_kafka.schema_registry.SchemaRegistryClient(registry)", "registry", registry)
	return text.String()
}

func quoteEach(list []string) string {
	var quoted []string
	for _, item := range list {
		quoted = append(quoted, strconv.QuoteToASCII(item))
	}
	return strings.Join(quoted, ", ")
}

func (l login) formatFranzGo() string {
	var text strings.Builder
	writeIf := func(needed bool, format string, args ...any) {
		if needed {
			fmt.Fprintf(&text, format+"\n", args...)
		}
	}
	hasRegistry, hasAuthority := l.registry != nil, l.authority != ""
	writeIf(true, "// %s\n\npackage main\n\nimport (", secretNote)
	writeIf(l.usesTLS(), "\t\"crypto/tls\"")
	writeIf(hasAuthority, "\t\"crypto/x509\"")
	writeIf(l.usesTLS(), "")
	writeIf(true, "\t\"github.com/twmb/franz-go/pkg/kgo\"\n\t\"github.com/twmb/franz-go/pkg/sasl/scram\"")
	writeIf(hasRegistry, "\t\"github.com/twmb/franz-go/pkg/sr\"")
	writeIf(true, ")\n\nconst kafkaUser, kafkaPassword = %+q, %+q\n", l.user, l.password)

	writeIf(true, "// kafkaOptions returns the options for kgo.NewClient, followed by more.")
	writeIf(true, "func kafkaOptions(more ...kgo.Opt) []kgo.Opt {\n\treturn append([]kgo.Opt{")
	writeIf(true, "\t\tkgo.SeedBrokers(%s),", quoteEach(l.servers))
	writeIf(true, "\t\tkgo.SASL(scram.Auth{User: kafkaUser, Pass: kafkaPassword}.AsSha%sMechanism()),",
		strings.TrimPrefix(l.mechanism, "SCRAM-SHA-"))
	writeIf(l.usesTLS(), "\t\tkgo.DialTLSConfig(kafkaTLS()),")
	writeIf(true, "\t}, more...)\n}")

	writeIf(hasRegistry, "\n// registryOptions returns the options for sr.NewClient.")
	writeIf(hasRegistry, "func registryOptions() []sr.ClientOpt {\n\treturn []sr.ClientOpt{")
	writeIf(hasRegistry, "\t\tsr.URLs(%s),\n\t\tsr.BasicAuth(kafkaUser, kafkaPassword),", quoteEach(l.registry))
	writeIf(hasRegistry && l.usesTLS(), "\t\tsr.DialTLSConfig(kafkaTLS()),")
	writeIf(hasRegistry, "\t}\n}")

	writeIf(l.usesTLS(), "\nfunc kafkaTLS() *tls.Config {\n\tconfig := &tls.Config{}")
	writeIf(hasAuthority, "\tconfig.RootCAs = x509.NewCertPool()")
	writeIf(hasAuthority, "\tconfig.RootCAs.AppendCertsFromPEM([]byte(kafkaAuthority))")
	writeIf(l.usesTLS(), "\treturn config\n}")
	writeIf(hasAuthority, "\nconst kafkaAuthority = `%s`", l.authority)
	return text.String()
}
