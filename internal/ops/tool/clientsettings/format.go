package clientsettings

import (
	"embed"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"text/template"
)

// Library is a value of --client.
type Library string

// The libraries. ConfluentKafka is librdkafka for Python, where a module can also hold the authority and the registry.
const (
	Java           Library = "java"
	SpringBoot     Library = "spring-boot"
	Librdkafka     Library = "librdkafka"
	ConfluentKafka Library = "confluent-kafka"
	KafkaPython    Library = "kafka-python"
	FranzGo        Library = "franz-go"
	Sarama         Library = "sarama"
	KafkaGo        Library = "kafka-go"
	KafkaJS        Library = "kafkajs"
)

// Libraries returns the values of --client.
func Libraries() []string {
	return []string{
		string(Java), string(SpringBoot), string(Librdkafka), string(ConfluentKafka), string(KafkaPython),
		string(FranzGo), string(Sarama), string(KafkaGo), string(KafkaJS),
	}
}

// templates has a file for each library whose settings are source code, and the parts that they share.
//
//go:embed templates
var templates embed.FS

func (s settings) format(library Library) (string, error) {
	if err := s.checkLogin(library); err != nil {
		return "", err
	}
	switch library {
	case Java:
		return s.formatJava(), nil
	case SpringBoot:
		return s.formatSpringBoot(), nil
	case Librdkafka:
		return s.formatLibrdkafka()
	}
	// Go's escapes mean the same in Python for valid UTF-8.
	functions := template.FuncMap{
		"quote": strconv.QuoteToASCII, "quoteEach": quoteEach, "join": strings.Join, "json": encodeJSON,
	}
	all, err := template.New("").Funcs(functions).ParseFS(templates, "templates/*")
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = all.ExecuteTemplate(&text, string(library)+".tmpl", s)
	return text.String(), err
}

// Heading returns the comment with which the output begins.
func (s settings) Heading() string {
	if s.User == "" {
		return "These are the settings that weir user settings recommends."
	}
	return "This file holds a password. Keep it private, and out of version control."
}

// HashBits returns the size of the mechanism's hash.
func (s settings) HashBits() string { return strings.TrimPrefix(s.Mechanism, "SCRAM-SHA-") }

// RegistrySeconds returns how long a client waits for one registry before it asks the next.
func (s settings) RegistrySeconds() string { return fmt.Sprint(registryFactor * s.Timeout.Seconds()) }

// registryFactor leaves room for a failover, which a registration may have to wait for.
const registryFactor = 3

func quoteEach(list []string) string {
	var quoted []string
	for _, item := range list {
		quoted = append(quoted, strconv.QuoteToASCII(item))
	}
	return strings.Join(quoted, ", ")
}

func encodeJSON(value any) (string, error) {
	text, err := json.Marshal(value)
	return string(text), err
}
