package config

import (
	"strings"
	"testing"
)

func TestStoredValuesCannotDiscloseProvidedText(t *testing.T) {
	const entry, chain = "oauthbearer.sasl.jaas.config", "ssl.keystore.certificate.chain"
	const begin, end = "-----BEGIN CERTIFICATE-----", "-----END CERTIFICATE-----"
	host := testHost()
	host.LookupEnv = func(name string) (string, bool) {
		value, ok := map[string]string{
			"MY_SECRET": marker, "MY_QUOTE": `"`, "MY_PEM": begin + marker + end, "MY_USERS": "user_a=" + marker,
			"MY_ENTRY": "M required keyTab=" + marker + ";",
		}[name]
		return value, ok
	}
	static, _, err := host.Load("f", []byte(declareProviders), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key, value string
		allowed    bool
	}{
		{entry, `M required user_a="${e:MY_SECRET}" password="x${e:MY_SECRET}" keyTab="${other:literal}";`, true},
		{entry, `M required ssl.truststore.password="${e:MY_SECRET}" ssl.truststore.location="/a";`, true},
		{entry, `M required ${e:MY_USERS};`, true},
		{entry, `${e:MY_ENTRY}`, true},
		{entry, `M required unsecuredValidatorRequiredScope="${e:MY_SECRET}";`, false},
		{entry, `M required unsecuredValidatorPrincipalClaimName=${e:MY_SECRET};`, false},
		{entry, `M required keyTab="/${e:MY_SECRET}";`, false},
		{entry, `M required ssl.truststore.location="${e:MY_SECRET}";`, false},
		{entry, `M required ${e:MY_SECRET}="";`, false},
		{entry, `M required password="${e:MY_QUOTE} principal=${e:MY_SECRET} user_a=${e:MY_QUOTE}";`, false},
		{chain, "${e:MY_PEM}\n${e:MY_PEM}", true},
		{chain, begin + "MIIB${e:MY_SECRET}" + end, false},
		{"ssl.truststore.certificates", begin + "MIIB${e:MY_SECRET}" + end, false},
	} {
		stored := map[string]string{"listener.name.a." + c.key: c.value}
		err := NewEffective(static, nil, nil).ValidateOwn(stored, true, 1)
		if (err == nil) != c.allowed || err != nil && strings.Contains(err.Error(), marker) {
			t.Errorf("%s: %v", c.value, err)
		}
		// A value that was stored through a controller has passed no such check.
		if got := NewEffective(static, nil, stored).ForListener("A")[c.key]; strings.Contains(got, marker) != c.allowed {
			t.Errorf("%s is used as %s", c.value, got)
		}
	}
}
