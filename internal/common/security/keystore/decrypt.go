package keystore

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
)

const (
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidJKS    = "1.3.6.1.4.1.42.2.17.1.1"

	// maxIterations is Java's limit.
	maxIterations = 5_000_000
)

// encryptedInfo is an encrypted PKCS8 key (RFC 5958), or an encrypted part of a PKCS12 store.
type encryptedInfo struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

// blockCipher is a cipher that is used in CBC mode.
type blockCipher struct {
	keySize int
	create  func(key []byte) (cipher.Block, error)
}

var (
	pbes2Ciphers = map[string]blockCipher{
		"2.16.840.1.101.3.4.1.2": {16, aes.NewCipher}, "2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
		"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher}, "1.2.840.113549.3.7": {24, des.NewTripleDESCipher},
	}
	hmacs = map[string]func() hash.Hash{
		"": sha1.New, "1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.8": sha256.New224, "1.2.840.113549.2.9": sha256.New,
		"1.2.840.113549.2.10": sha512.New384, "1.2.840.113549.2.11": sha512.New,
	}
)

func decryptKey(der []byte, password string) (any, error) {
	var info encryptedInfo
	if _, err := asn1.Unmarshal(der, &info); err != nil {
		return nil, err
	}
	key, err := info.decrypt(password)
	if err != nil {
		return nil, err
	}
	return x509.ParsePKCS8PrivateKey(key)
}

// decrypt returns the ASN.1 sequence that was encrypted.
func (e encryptedInfo) decrypt(password string) ([]byte, error) {
	switch e.Algorithm.Algorithm.String() {
	case oidPBES2:
		return e.decryptPBES2(password)
	case oidJKS:
		return decryptJKS(e.Data, password)
	}
	return e.decryptLegacy(password)
}

// pbkdf2Scheme is a key derivation with the cipher (PBES2) or MAC (PBMAC1) that uses the key. See RFC 8018, appendix A.
type pbkdf2Scheme struct{ Derivation, Use pkix.AlgorithmIdentifier }

// deriveKey returns a key of the given size, or of the stored size if that is 0.
func (s pbkdf2Scheme) deriveKey(password string, size int) ([]byte, error) {
	if s.Derivation.Algorithm.String() != oidPBKDF2 {
		return nil, unsupported(s.Derivation)
	}
	var params struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if _, err := asn1.Unmarshal(s.Derivation.Parameters.FullBytes, &params); err != nil {
		return nil, err
	}
	prf := hmacs[params.PRF.Algorithm.String()]
	if prf == nil {
		return nil, unsupported(params.PRF)
	}
	if err := checkIterations(params.Iterations); err != nil {
		return nil, err
	}
	// A short key of a MAC could be guessed (RFC 9579, section 9).
	if size == 0 && (params.KeyLength < sha1.Size || params.KeyLength > sha512.Size) {
		return nil, fmt.Errorf("its MAC has a key of %d bytes, outside %d to %d", params.KeyLength, sha1.Size, sha512.Size)
	}
	return pbkdf2.Key(prf, password, params.Salt, params.Iterations, cmp.Or(size, params.KeyLength))
}

// decryptPBES2 follows RFC 8018, section 6.2.
func (e encryptedInfo) decryptPBES2(password string) ([]byte, error) {
	var scheme pbkdf2Scheme
	if _, err := asn1.Unmarshal(e.Algorithm.Parameters.FullBytes, &scheme); err != nil {
		return nil, err
	}
	c, ok := pbes2Ciphers[scheme.Use.Algorithm.String()]
	if !ok {
		return nil, unsupported(scheme.Use)
	}
	key, err := scheme.deriveKey(password, c.keySize)
	if err != nil {
		return nil, err
	}
	return c.decrypt(key, scheme.Use.Parameters.Bytes, e.Data)
}

func (c blockCipher) decrypt(key, iv, data []byte) ([]byte, error) {
	block, err := c.create(key)
	if err != nil {
		return nil, err
	}
	if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
		return nil, errors.New("its encrypted data is damaged")
	}
	out := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(out, data)
	pad := out[len(out)-1]
	out, padded := bytes.CutSuffix(out, bytes.Repeat([]byte{pad}, int(pad)))
	if !padded || pad == 0 || int(pad) > len(iv) {
		return nil, errKeyPassword
	}
	return requireSequence(out) // the padding can be right by chance
}

// requireSequence tells plain text from the result of a wrong password, and returns it as DER.
func requireSequence(plain []byte) ([]byte, error) {
	const sequence = 0x30
	der, rest, err := toDER(plain)
	if err != nil || rest > 0 || der[0] != sequence {
		return nil, errKeyPassword
	}
	return der, nil
}

func checkIterations(n int) error {
	if n < 1 || n > maxIterations {
		return fmt.Errorf("its key derivation has %d iterations, outside 1 to %d", n, maxIterations)
	}
	return nil
}

func unsupported(a pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("it is encrypted with %s, which is not supported: 'openssl pkcs8 -topk8 -v2 aes-256-cbc' converts a key", a.Algorithm)
}
