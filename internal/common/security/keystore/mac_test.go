package keystore

import (
	"encoding/asn1"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"weir/internal/common/security/testcert"
)

func TestChangedMACs(t *testing.T) {
	own := testcert.NewCA(t, "ca").Issue(testcert.Spec{})
	for name, c := range map[string]struct {
		encoder *pkcs12.Encoder
		change  func(*macData)
		want    string
	}{
		"PBMAC1":         {pkcs12.Modern2026, func(*macData) {}, ""},
		"changed PBMAC1": {pkcs12.Modern2026, func(m *macData) { m.MAC.Value[0]++ }, "the password is wrong"},
		"changed HMAC":   {pkcs12.Modern2023, func(m *macData) { m.MAC.Value[0]++ }, "the password is wrong"},
		"iterations":     {pkcs12.Modern2023, func(m *macData) { m.Iterations = maxIterations + 1 }, "iterations"},
	} {
		text, err := c.encoder.Encode(own.Key, own.Leaf, nil, "secret")
		var file struct {
			Version int
			Content asn1.RawValue
			MAC     macData
		}
		if err == nil {
			_, err = asn1.Unmarshal(text, &file)
		}
		if err == nil {
			c.change(&file.MAC)
			text, err = asn1.Marshal(file)
		}
		if err != nil {
			t.Fatal(err)
		}
		_, skipped, err := File{Text: text, Password: "secret"}.Identities()
		if skipped != nil || (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: skipped %q, %v", name, skipped, err)
		}
	}
}
