package keystore

import "strings"

// PrivateKey returns the first private key in a PEM text, which needs no certificate.
func PrivateKey(text []byte, password string) (any, error) {
	blocks, err := decodePEM(text)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			return parseKey(block, password)
		}
	}
	return nil, errNoKey
}
