package keystore

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"hash"
)

// The parts of an encrypted private key: RFC 5958 with the scheme PBES2 of RFC 8018, which is what openssl and Java write.
type encryptedKey struct {
	Scheme struct {
		ID     asn1.ObjectIdentifier
		Params struct {
			Derivation struct {
				ID     asn1.ObjectIdentifier
				Params struct {
					Salt       []byte
					Iterations int
					KeyLength  int                      `asn1:"optional"`
					PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
				}
			}
			Cipher struct {
				ID asn1.ObjectIdentifier
				IV []byte
			}
		}
	}
	Data []byte
}

var (
	pbes2 = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, 13}
	// the size of the key of AES in CBC mode
	aesCBC = map[string]int{"2.16.840.1.101.3.4.1.2": 16, "2.16.840.1.101.3.4.1.22": 24, "2.16.840.1.101.3.4.1.42": 32}
	hmacs  = map[string]func() hash.Hash{
		"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.9": sha256.New, "1.2.840.113549.2.11": sha512.New,
	}
)

// maxIterations is Java's limit.
const maxIterations = 5_000_000

// decrypt opens a PKCS8 key.
func decrypt(der []byte, password string) ([]byte, error) {
	var scheme encryptedInfo
	if _, err := asn1.Unmarshal(der, &scheme); err != nil {
		return nil, err
	}
	if !scheme.Algorithm.Algorithm.Equal(pbes2) {
		return nil, fmt.Errorf("its key is encrypted by %s, which is not read: 'openssl pkcs8 -topk8 -v2 aes-256-cbc' writes one that is", scheme.Algorithm.Algorithm)
	}
	var key encryptedKey
	if _, err := asn1.Unmarshal(der, &key); err != nil {
		return nil, err
	}
	params := key.Scheme.Params
	size, prf := aesCBC[params.Cipher.ID.String()], hmacs[params.Derivation.Params.PRF.Algorithm.String()]
	if size == 0 || prf == nil || len(params.Cipher.IV) != aes.BlockSize || len(key.Data) == 0 || len(key.Data)%aes.BlockSize != 0 {
		return nil, fmt.Errorf("its key is encrypted by %s, which is not read", params.Cipher.ID)
	}
	if n := params.Derivation.Params.Iterations; n > maxIterations {
		return nil, fmt.Errorf("its encryption has %d iterations, more than %d", n, maxIterations)
	}
	secret, err := pbkdf2.Key(prf, password, params.Derivation.Params.Salt, params.Derivation.Params.Iterations, size)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	out := make([]byte, len(key.Data))
	cipher.NewCBCDecrypter(block, params.Cipher.IV).CryptBlocks(out, key.Data)
	pad := int(out[len(out)-1])
	if pad == 0 || pad > aes.BlockSize {
		return nil, errKeyPassword
	}
	return out[:len(out)-pad], nil
}
