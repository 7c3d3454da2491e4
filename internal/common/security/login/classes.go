package login

import (
	"fmt"
	"slices"
	"strings"
)

const (
	serverHandlerKey = "sasl.server.callback.handler.class"
	loginHandlerKey  = "sasl.login.callback.handler.class"
	retrieverKey     = "sasl.oauthbearer.jwt.retriever.class"
	validatorKey     = "sasl.oauthbearer.jwt.validator.class"
)

const kafkaSecurity = "org.apache.kafka.common.security."

// Kafka's classes that select a behaviour, relative to kafkaSecurity.
const (
	signedValidator    = "oauthbearer.OAuthBearerValidatorCallbackHandler"
	signedValidatorOld = "oauthbearer.secured.OAuthBearerValidatorCallbackHandler" // before Kafka 4.0
	unsecuredValidator = "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"
	endpointLogin      = "oauthbearer.OAuthBearerLoginCallbackHandler"
	endpointLoginOld   = "oauthbearer.secured.OAuthBearerLoginCallbackHandler" // before Kafka 4.0
	unsecuredLogin     = "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"
	clientValidator    = "oauthbearer.ClientJwtValidator"
	defaultRetriever   = "oauthbearer.DefaultJwtRetriever"
	fileRetriever      = "oauthbearer.FileJwtRetriever"
	secretRetriever    = "oauthbearer.ClientCredentialsJwtRetriever"
	assertionRetriever = "oauthbearer.JwtBearerJwtRetriever"
)

// classKey is a key that names a Java class, with the classes whose behaviour Weir has.
type classKey struct {
	key     string
	builtIn []string
}

func classKeys(mechanism string) []classKey {
	server := []string{"scram.internals.ScramServerCallbackHandler"}
	client := "authenticator.SaslClientCallbackHandler"
	login := "authenticator.DefaultLogin"
	switch mechanism {
	case "PLAIN":
		server = []string{"plain.internals.PlainServerCallbackHandler"}
	case "GSSAPI":
		server = []string{"authenticator.SaslServerCallbackHandler"}
		client, login = "kerberos.KerberosClientCallbackHandler", "kerberos.KerberosLogin"
	case "OAUTHBEARER":
		return []classKey{
			{serverHandlerKey, []string{signedValidator, signedValidatorOld, unsecuredValidator}},
			{loginHandlerKey, []string{endpointLogin, endpointLoginOld, unsecuredLogin}},
			{"sasl.client.callback.handler.class", []string{"oauthbearer.internals.OAuthBearerSaslClientCallbackHandler"}},
			{"sasl.login.class", []string{"oauthbearer.internals.OAuthBearerRefreshingLogin"}},
			{retrieverKey, []string{defaultRetriever, fileRetriever, secretRetriever, assertionRetriever}},
			{validatorKey, []string{"oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator", clientValidator}},
		}
	}
	return []classKey{
		{serverHandlerKey, server},
		{loginHandlerKey, []string{"authenticator.AbstractLogin$DefaultLoginCallbackHandler"}},
		{"sasl.client.callback.handler.class", []string{client}},
		{"sasl.login.class", []string{login}},
	}
}

// class returns the class that a key names, relative to kafkaSecurity.
func (s *setup) class(key string) string {
	return strings.TrimPrefix(valueOr(s.settings, key, ""), kafkaSecurity)
}

// accepts reports whether the key is unset or names a built-in class.
func (k classKey) accepts(settings map[string]string) bool {
	class := valueOr(settings, k.key, "")
	name, ok := strings.CutPrefix(class, kafkaSecurity)
	return class == "" || ok && slices.Contains(k.builtIn, name)
}

// checkClasses refuses plugins on a node: ignoring one could admit clients that it would have refused.
func (s *setup) checkClasses() error {
	for _, k := range classKeys(s.name) {
		if !k.accepts(s.settings) {
			if s.name != "OAUTHBEARER" && strings.HasPrefix(s.class(k.key), "oauthbearer.") {
				return fmt.Errorf("%[1]s names a class for OAUTHBEARER, but applies to %[2]s; "+
					"write it as listener.name.NAME.oauthbearer.%[1]s", k.key, s.name)
			}
			return fmt.Errorf("%s=%s: Weir cannot load Java classes; built in for %s: %s",
				k.key, valueOr(s.settings, k.key, ""), s.name, kafkaSecurity+strings.Join(k.builtIn, ", "+kafkaSecurity))
		}
	}
	return nil
}
