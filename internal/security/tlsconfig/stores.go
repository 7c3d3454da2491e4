package tlsconfig

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"weir/internal/security/bounded"
	"weir/internal/security/keystore"
)

const (
	keyKeystore     = "ssl.keystore.location"
	keyInlineKey    = "ssl.keystore.key"
	keyInlineChain  = "ssl.keystore.certificate.chain"
	keyKeyPassword  = "ssl.key.password"
	keyTruststore   = "ssl.truststore.location"
	keyInlineTrust  = "ssl.truststore.certificates"
	maxStoreBytes   = 16 << 20
	keysOfKeystores = keyKeystore + ", or " + keyInlineKey + " and " + keyInlineChain
)

// stores is the content of keystore and truststore. The fields of one that is not configured are nil.
type stores struct {
	keys    []tls.Certificate
	trusted []*x509.Certificate
	pool    *x509.CertPool
}

// file is the result of reading a store; the zero value if it has no location.
type file struct {
	content []byte
	err     error
}

type files struct {
	keystore   file
	truststore file
}

// digest identifies the state of both files.
type digest [2][sha256.Size]byte

func (f files) digest() digest { return digest{f.keystore.digest(), f.truststore.digest()} }

func (f file) digest() [sha256.Size]byte {
	if f.err != nil {
		return sha256.Sum256([]byte(f.err.Error()))
	}
	return sha256.Sum256(f.content)
}

func (s settings) readFiles() files {
	return files{keystore: readFile(s[keyKeystore]), truststore: readFile(s[keyTruststore])}
}

func readFile(path string) file {
	if path == "" {
		return file{}
	}
	content, err := bounded.ReadFile(path, maxStoreBytes)
	return file{content: content, err: err}
}

// loadStores also returns the store that could be loaded when the other could not.
func (s settings) loadStores(f files) (stores, error) {
	var st stores
	var keyErr, trustErr error
	st.keys, keyErr = s.loadKeys(f.keystore)
	st.trusted, trustErr = s.loadTrusted(f.truststore)
	if st.trusted != nil {
		st.pool = newPool(st.trusted)
	}
	return st, errors.Join(keyErr, trustErr)
}

func (s settings) loadKeys(f file) ([]tls.Certificate, error) {
	path, key, chain := s[keyKeystore], s[keyInlineKey], s[keyInlineChain]
	switch {
	case path != "" && (key != "" || chain != ""):
		return nil, errors.New("set " + keysOfKeystores + ", but not both")
	case (key == "") != (chain == ""):
		return nil, errors.New(keyInlineKey + " and " + keyInlineChain + " must be set together")
	case key != "":
		keys, err := keystore.Pairs([]byte(chain), []byte(key), s[keyKeyPassword])
		return keys, withKey(keyInlineKey+" and "+keyInlineChain, err)
	case path == "" || f.err != nil:
		return nil, withKey(keyKeystore, f.err)
	}
	keys, err := keystore.File{
		Path:        path,
		Text:        f.content,
		Type:        s["ssl.keystore.type"],
		Password:    s["ssl.keystore.password"],
		KeyPassword: s[keyKeyPassword],
	}.Identities()
	return keys, withKey(keyKeystore, err)
}

func (s settings) loadTrusted(f file) ([]*x509.Certificate, error) {
	path, inline := s[keyTruststore], s[keyInlineTrust]
	switch {
	case path != "" && inline != "":
		return nil, errors.New("set " + keyTruststore + " or " + keyInlineTrust + ", but not both")
	case inline != "":
		certs, err := keystore.Certificates([]byte(inline))
		if err == nil && certs == nil {
			err = errors.New("there is no certificate in it")
		}
		return certs, withKey(keyInlineTrust, err)
	case path == "" || f.err != nil:
		return nil, withKey(keyTruststore, f.err)
	}
	certs, err := keystore.File{Path: path, Text: f.content, Type: s["ssl.truststore.type"], Password: s["ssl.truststore.password"]}.Trusted()
	return certs, withKey(keyTruststore, err)
}

func withKey(key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", key, err)
}
