package config

import (
	"strings"
	"testing"
)

func TestSettingsThatMatchNothing(t *testing.T) {
	const base = withAuthorizer + "listeners=A://:1, B://:2\ncontroller.listener.names=C\n"
	for line, want := range map[string]string{
		"listener.name.b.ssl.client.auth=required":     "",
		"listener.name.c.ssl.keystore.location=f":      "",
		"listener.name.bb.ssl.client.auth=required":    "no listener is named bb",
		"listener.name.d.plain.sasl.jaas.config=M x ;": "no listener is named d",
		"super.users=User:a;User:CN=b c":               "",
		"super.users=user:a":                           "matches no client",
		`super.users="User:a;User:b"`:                  "matches no client",
		"super.users=User: a":                          "matches no client",
	} {
		_, warnings, err := Load("f", []byte(base+line), nil)
		if err != nil || len(warnings) != min(len(want), 1) || want != "" && !strings.Contains(warnings[0].Message, want) {
			t.Errorf("%s: %v, %v", line, warnings, err)
		}
	}
}
