package keystore

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"unicode/utf16"

	"golang.org/x/crypto/cryptobyte"
)

// JKS and JCEKS have one layout: a magic number, a version, the number of entries, the entries, and a digest over the password
// and all of that. It is read here because the Go library for JKS cannot take a password beyond U+00FF.
const (
	jksMagic   = 0xfeedfeed
	jceksMagic = 0xcececece
	jksHeader  = 12

	jksPrivateKey  = 1
	jksCertificate = 2
	jksSecretKey   = 3
)

var errDamagedJKS = errors.New("the JKS file is damaged or incomplete")

func isJKS(text []byte) bool {
	return len(text) >= jksHeader && slices.Contains([]uint32{jksMagic, jceksMagic}, binary.BigEndian.Uint32(text))
}

func encodeUTF16(text string) []byte {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = binary.BigEndian.AppendUint16(out, unit)
	}
	return out
}

// jksPasswords returns a password as Java encodes it, and as tools written in Go do, which widen each byte of UTF-8.
func jksPasswords(password string) [][]byte {
	var widened []byte
	for _, b := range []byte(password) {
		widened = append(widened, 0, b)
	}
	return [][]byte{encodeUTF16(password), widened}
}

// readJKS does not check the digest without a password, as in Java: only what is encrypted stays closed.
func readJKS(text []byte, password string) (store, error) {
	var s store
	r := jksReader{rest: text[jksHeader:], typed: binary.BigEndian.Uint32(text[4:]) > 1}
	for range binary.BigEndian.Uint32(text[8:]) {
		if err := r.readEntry(&s); err != nil {
			return store{}, err
		}
	}
	if len(r.rest) < sha1.Size {
		return store{}, errDamagedJKS
	}
	matches := func(password []byte) bool {
		digest := sha1.Sum(slices.Concat(password, []byte("Mighty Aphrodite"), text[:len(text)-len(r.rest)]))
		return bytes.HasPrefix(r.rest, digest[:])
	}
	if password != "" && !slices.ContainsFunc(jksPasswords(password), matches) {
		return store{}, errPassword
	}
	// The first of equally good keys is served, and the order in the file is that of Java's hash table.
	slices.SortStableFunc(s.keys, func(a, b keyEntry) int { return cmp.Compare(a.alias, b.alias) })
	return s, nil
}

type jksReader struct {
	rest  cryptobyte.String
	typed bool // the name of its type precedes each certificate
}

func (r *jksReader) readEntry(s *store) error {
	const timestamp = 8
	var kind uint32
	var alias cryptobyte.String
	if !r.rest.ReadUint32(&kind) || !r.rest.ReadUint16LengthPrefixed(&alias) || !r.rest.Skip(timestamp) {
		return errDamagedJKS
	}
	name := fmt.Sprintf("entry %q", []byte(alias))
	switch kind {
	case jksCertificate:
		c, err := r.readCertificate(name)
		s.certs = append(s.certs, c)
		return err
	case jksPrivateKey:
		var count uint32
		encrypted, ok := r.readBytes()
		if !ok || !r.rest.ReadUint32(&count) {
			return errDamagedJKS
		}
		key := keyEntry{name: name, alias: string(alias), open: func(password string) (any, error) { return decryptKey(encrypted, password) }}
		for range count {
			c, err := r.readCertificate(name)
			if err != nil {
				return err
			}
			key.chain = append(key.chain, c)
		}
		// Java trusts the certificate of a key, but not its issuers.
		s.keys, s.certs = append(s.keys, key), append(s.certs, key.chain[:min(count, 1)]...)
		return nil
	case jksSecretKey: // a serialized Java object, whose length is not stored
		return fmt.Errorf("%s is a secret key, which cannot be read: 'keytool -importkeystore' converts the store to PKCS12", name)
	}
	return errDamagedJKS
}

func (r *jksReader) readBytes() (out []byte, ok bool) {
	var n uint32
	ok = r.rest.ReadUint32(&n) && r.rest.ReadBytes(&out, int(n))
	return out, ok
}

func (r *jksReader) readCertificate(name string) (certEntry, error) {
	if r.typed && !r.rest.ReadUint16LengthPrefixed(new(cryptobyte.String)) {
		return certEntry{}, errDamagedJKS
	}
	der, ok := r.readBytes()
	if !ok {
		return certEntry{}, errDamagedJKS
	}
	return parseCertificate(name, der, true)
}

// decryptJKS opens a key of JKS: a seed, the key masked with a chain of digests of that seed, and a digest of the key.
func decryptJKS(data []byte, password string) ([]byte, error) {
	if len(data) < 2*sha1.Size {
		return nil, errDamagedJKS
	}
	masked, checksum := data[sha1.Size:len(data)-sha1.Size], [sha1.Size]byte(data[len(data)-sha1.Size:])
	for _, password := range jksPasswords(password) {
		key, mask := make([]byte, len(masked)), [sha1.Size]byte(data)
		for i := 0; i < len(key); i += sha1.Size {
			mask = sha1.Sum(slices.Concat(password, mask[:]))
			subtle.XORBytes(key[i:], masked[i:], mask[:])
		}
		if sha1.Sum(slices.Concat(password, key)) == checksum {
			return key, nil
		}
	}
	return nil, errKeyPassword
}
