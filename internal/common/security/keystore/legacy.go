package keystore

import (
	"bytes"
	"crypto/des"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"encoding/asn1"
	"errors"
	"hash"
	"slices"
)

// legacyParams are the parameters of every scheme before PBES2. Old versions of Java, OpenSSL and Bouncy Castle write these
// schemes, and the PKCS12 library offers them only for whole stores of a few shapes.
type legacyParams struct {
	Salt       []byte
	Iterations int
}

const legacyIVSize = 8

func (e encryptedInfo) decryptLegacy(password string) ([]byte, error) {
	singleDES, tripleDES := blockCipher{8, des.NewCipher}, blockCipher{24, des.NewTripleDESCipher}
	var p legacyParams
	var decrypt func() ([]byte, error)
	withSecret := func(c blockCipher, secret []byte) ([]byte, error) {
		return c.decrypt(secret[:c.keySize], secret[c.keySize:][:legacyIVSize], e.Data)
	}
	switch e.Algorithm.Algorithm.String() {
	case "1.2.840.113549.1.5.3": // PBE-MD5-DES
		decrypt = func() ([]byte, error) { return withSecret(singleDES, p.derivePBKDF1(md5.New(), password)) }
	case "1.2.840.113549.1.5.10": // PBE-SHA1-DES
		decrypt = func() ([]byte, error) { return withSecret(singleDES, p.derivePBKDF1(sha1.New(), password)) }
	case "1.3.6.1.4.1.42.2.19.1": // the keys of JCEKS
		decrypt = func() ([]byte, error) { return withSecret(tripleDES, p.deriveJCEKS(password)) }
	default:
		c, ok := pkcs12Ciphers[e.Algorithm.Algorithm.String()]
		if !ok {
			return nil, unsupported(e.Algorithm)
		}
		decrypt = func() ([]byte, error) {
			plain, err := p.decryptPKCS12(c, encodeUTF16(password+"\x00"), e.Data)
			if errors.Is(err, errKeyPassword) && password == "" { // some writers leave out the terminator then
				return p.decryptPKCS12(c, nil, e.Data)
			}
			return plain, err
		}
	}
	if _, err := asn1.Unmarshal(e.Algorithm.Parameters.FullBytes, &p); err != nil {
		return nil, err
	}
	if err := checkIterations(p.Iterations); err != nil {
		return nil, err
	}
	return decrypt()
}

// pkcs12Ciphers are those of RFC 7292, appendix C, that Java reads. RC4 is no block cipher, and has only its key size here.
var pkcs12Ciphers = map[string]blockCipher{
	"1.2.840.113549.1.12.1.1": {keySize: 16},
	"1.2.840.113549.1.12.1.2": {keySize: 5},
	"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
	"1.2.840.113549.1.12.1.5": {16, newRC2},
	"1.2.840.113549.1.12.1.6": {5, newRC2},
}

func (p legacyParams) decryptPKCS12(c blockCipher, password, data []byte) ([]byte, error) {
	const forKey, forIV = 1, 2
	key := p.derivePKCS12(sha1.New(), forKey, password, c.keySize)
	if c.create != nil {
		return c.decrypt(key, p.derivePKCS12(sha1.New(), forIV, password, legacyIVSize), data)
	}
	stream, err := rc4.NewCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(data))
	stream.XORKeyStream(plain, data)
	return requireSequence(plain)
}

// iterate hashes first with suffix appended, then the result with suffix appended, and so on.
func (p legacyParams) iterate(h hash.Hash, first, suffix []byte) []byte {
	sum := slices.Clone(first)
	for range p.Iterations {
		h.Reset()
		h.Write(sum)
		h.Write(suffix)
		sum = h.Sum(sum[:0])
	}
	return sum
}

// derivePBKDF1 follows RFC 8018, section 5.1.
func (p legacyParams) derivePBKDF1(h hash.Hash, password string) []byte {
	return p.iterate(h, append([]byte(password), p.Salt...), nil)
}

// deriveJCEKS hashes each half of the salt with the password.
func (p legacyParams) deriveJCEKS(password string) []byte {
	half := len(p.Salt) / 2
	return append(p.iterate(md5.New(), p.Salt[:half], []byte(password)), p.iterate(md5.New(), p.Salt[half:], []byte(password))...)
}

// derivePKCS12 follows RFC 7292, appendix B.2.
func (p legacyParams) derivePKCS12(h hash.Hash, purpose byte, password []byte, size int) []byte {
	block := h.BlockSize()
	fillBlocks := func(b []byte) []byte {
		out := make([]byte, (len(b)+block-1)/block*block)
		for i := range out {
			out[i] = b[i%len(b)]
		}
		return out
	}
	input := append(fillBlocks(p.Salt), fillBlocks(password)...)
	var out []byte
	for len(out) < size {
		sum := p.iterate(h, append(bytes.Repeat([]byte{purpose}, block), input...), nil)
		out = append(out, sum...)
		addend := fillBlocks(sum)
		for number := range slices.Chunk(input, block) { // number += addend + 1
			for i, carry := block-1, 1; i >= 0; i-- {
				carry += int(number[i]) + int(addend[i])
				number[i], carry = byte(carry), carry>>8
			}
		}
	}
	return out[:size]
}
