//go:build interop

package testcert

import (
	"os/exec"
	"strings"
	"testing"
)

func TestJavaReadsTheStores(t *testing.T) {
	for _, format := range []Format{PKCS12, JKS} {
		settings := NewCA(t, "ca").Settings(format, Spec{Key: Ed25519})
		for key, want := range map[string]string{"ssl.keystore.location": "PrivateKeyEntry", "ssl.truststore.location": "trustedCertEntry"} {
			out, err := exec.CommandContext(t.Context(), "keytool", "-list", "-keystore", settings[key], "-storepass", Password).CombinedOutput()
			if err != nil || !strings.Contains(string(out), want) {
				t.Errorf("%s: %v\n%s", settings[key], err, out)
			}
		}
	}
}
