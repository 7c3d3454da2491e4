package tlsconfig

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
)

// Inline returns client properties in which PEM values replace the keystore and truststore files, so that they work on another
// machine. A file that does not exist here stays a path.
func Inline(properties map[string]string) (map[string]string, error) {
	out, s := maps.Clone(properties), Environment{}.selectSettings(properties)
	f := s.readFiles()
	if s[keyTruststore] != "" && !errors.Is(f.truststore.err, fs.ErrNotExist) {
		delete(s, keyInlineTrust) // as for Tool, the file wins
		trusted, _, err := s.loadTrusted(f.truststore)
		if err != nil {
			return nil, err
		}
		delete(out, keyTruststore)
		delete(out, "ssl.truststore.password")
		out["ssl.truststore.type"], out[keyInlineTrust] = "PEM", ""
		for _, cert := range trusted {
			out[keyInlineTrust] += encodePEM("CERTIFICATE", cert.Raw)
		}
	}
	if s[keyKeystore] == "" || errors.Is(f.keystore.err, fs.ErrNotExist) {
		return out, nil
	}
	delete(s, keyInlineKey)
	delete(s, keyInlineChain)
	keys, _, err := s.loadKeys(f.keystore, f.chain)
	if err != nil {
		return nil, err
	}
	if len(keys) != 1 {
		return nil, fmt.Errorf("%s: %s holds %d keys, but exactly one is needed", keyKeystore, s[keyKeystore], len(keys))
	}
	key, err := x509.MarshalPKCS8PrivateKey(keys[0].PrivateKey)
	if err != nil {
		return nil, withKey(keyKeystore, err)
	}
	for _, name := range []string{keyKeystore, "ssl.keystore.password", keyKeyPassword} {
		delete(out, name)
	}
	out["ssl.keystore.type"], out[keyInlineKey], out[keyInlineChain] = "PEM", encodePEM("PRIVATE KEY", key), ""
	for _, cert := range keys[0].Certificate {
		out[keyInlineChain] += encodePEM("CERTIFICATE", cert)
	}
	return out, nil
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
