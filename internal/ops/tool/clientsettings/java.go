package clientsettings

import (
	"fmt"
	"maps"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/profile"
)

// javaConnection returns what a client needs to reach the brokers and log in.
func (s settings) javaConnection() client.Properties {
	properties := client.Properties{"bootstrap.servers": strings.Join(s.Servers, ","), "security.protocol": s.Protocol}
	s.addJavaTrust(properties, "")
	if s.User != "" {
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
		const module = `org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`
		properties["sasl.mechanism"] = s.Mechanism
		properties["sasl.jaas.config"] = fmt.Sprintf(module, quote(s.User), quote(s.Password))
	}
	return properties
}

func (s settings) addJavaTrust(properties client.Properties, prefix string) {
	if s.Authority != "" {
		properties[prefix+"ssl.truststore.type"] = "PEM"
		properties[prefix+"ssl.truststore.certificates"] = strings.TrimSuffix(s.Authority, "\n")
	}
}

// javaCommon returns the settings that producers and consumers share.
func (s settings) javaCommon() client.Properties {
	properties := s.javaConnection()
	properties["request.timeout.ms"] = s.Millis(1)
	// This doubles after each failure. Its maximum stays at the default, because the setup includes TLS and the login,
	// which can take many seconds in a JVM that has just started.
	properties["socket.connection.setup.timeout.ms"] = s.Millis(0.5)
	if s.Registry == nil {
		return properties
	}
	properties["schema.registry.url"] = strings.Join(s.Registry, ",")
	properties["http.connect.timeout.ms"] = s.Millis(1)
	properties["http.read.timeout.ms"] = s.Millis(registryFactor)
	s.addJavaTrust(properties, "schema.registry.")
	if s.User != "" {
		properties["basic.auth.credentials.source"] = "USER_INFO"
		properties["basic.auth.user.info"] = s.User + ":" + s.Password
	}
	return properties
}

func (s settings) formatJava() string {
	properties := s.javaCommon()
	maps.Copy(properties, client.Properties{"acks": "all", "enable.idempotence": "true"})
	return "# " + s.Heading() + "\n" + profile.Format(properties)
}

func (s settings) formatSpringBoot() string {
	properties := client.Properties{
		"spring.kafka.producer.acks":                          "all",
		"spring.kafka.producer.properties.enable.idempotence": "true",
		// Spring's admin client creates topics at the start, which may take longer than a write.
		"spring.kafka.admin.properties.request.timeout.ms": "30000",
	}
	common := s.javaCommon()
	for key, own := range map[string]string{
		"bootstrap.servers": "bootstrap-servers", "security.protocol": "security.protocol",
	} {
		properties["spring.kafka."+own] = common[key]
		delete(common, key)
	}
	for key, value := range common {
		properties["spring.kafka.properties."+key] = value
	}
	return "# " + s.Heading() + "\n" + profile.Format(properties)
}
