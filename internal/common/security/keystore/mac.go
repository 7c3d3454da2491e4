package keystore

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"
)

const oidPBMAC1 = "1.2.840.113549.1.5.14"

// macData protects a PKCS12 store against changes (RFC 7292, section 4).
type macData struct {
	MAC struct {
		Algorithm pkix.AlgorithmIdentifier
		Value     []byte
	}
	Salt       []byte
	Iterations int `asn1:"optional,default:1"`
}

var macDigests = map[string]func() hash.Hash{
	"1.2.840.113549.2.5": md5.New, "1.3.14.3.2.26": sha1.New, "2.16.840.1.101.3.4.2.1": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "2.16.840.1.101.3.4.2.3": sha512.New, "2.16.840.1.101.3.4.2.4": sha256.New224,
	"2.16.840.1.101.3.4.2.5": sha512.New512_224, "2.16.840.1.101.3.4.2.6": sha512.New512_256,
}

// verifyMAC needs a password: without one, only what is encrypted stays closed, as in Java.
func verifyMAC(der, content []byte, password string) error {
	if der == nil || password == "" {
		return nil
	}
	var m macData
	if _, err := asn1.Unmarshal(der, &m); err != nil {
		return errors.New("its MAC is damaged")
	}
	digest, key, err := m.deriveKey(password)
	if err != nil {
		return err
	}
	mac := hmac.New(digest, key)
	mac.Write(content)
	if !hmac.Equal(mac.Sum(nil), m.MAC.Value) {
		return errPassword
	}
	return nil
}

func (m macData) deriveKey(password string) (digest func() hash.Hash, key []byte, err error) {
	algorithm := m.MAC.Algorithm
	if digest = macDigests[algorithm.Algorithm.String()]; digest != nil {
		if err := checkIterations(m.Iterations); err != nil {
			return nil, nil, err
		}
		const forMAC = 3
		h, p := digest(), legacyParams{Salt: m.Salt, Iterations: m.Iterations}
		return digest, p.derivePKCS12(h, forMAC, encodeUTF16(password+"\x00"), h.Size()), nil
	}
	if algorithm.Algorithm.String() == oidPBMAC1 { // RFC 9579
		var scheme pbkdf2Scheme
		if _, err := asn1.Unmarshal(algorithm.Parameters.FullBytes, &scheme); err != nil {
			return nil, nil, errors.New("its MAC is damaged")
		}
		algorithm = scheme.Use
		if digest = hmacs[algorithm.Algorithm.String()]; digest != nil {
			key, err = scheme.deriveKey(password, 0)
			return digest, key, err
		}
	}
	return nil, nil, fmt.Errorf("its MAC of type %s cannot be verified; export the store again with a MAC of SHA-256",
		algorithm.Algorithm)
}
