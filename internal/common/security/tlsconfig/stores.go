package tlsconfig

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"weir/internal/common/security/bounded"
	"weir/internal/common/security/keystore"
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
	// skippedKeys and skippedTrusted describe the entries that cannot be used.
	skippedKeys    []string
	skippedTrusted []string
}

// file is the result of reading a store; the zero value if it is not configured.
type file struct {
	content []byte
	err     error
}

type files struct {
	keystore   file
	chain      file // if the keystore is only the key
	truststore file
}

// digest identifies the state of the files.
type digest [3][sha256.Size]byte

func (f files) digest() digest {
	return digest{f.keystore.digest(), f.chain.digest(), f.truststore.digest()}
}

func (f file) digest() [sha256.Size]byte {
	if f.err != nil {
		return sha256.Sum256([]byte(f.err.Error()))
	}
	return sha256.Sum256(f.content)
}

func (s settings) readFiles() files { return Options{}.readStores(s) }

func (o Options) readStores(s settings) files {
	read := func(path, inlineKey string) file {
		switch value := s[inlineKey]; {
		case path != "" || value == "":
			return readFile(path)
		case o.Reread == nil:
			return file{content: []byte(value)}
		default:
			now, err := o.Reread(o.Listener, inlineKey, value)
			return file{content: []byte(now), err: err}
		}
	}
	return files{keystore: read(s[keyKeystore], keyInlineKey), chain: read("", keyInlineChain), truststore: read(s[keyTruststore], keyInlineTrust)}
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
	st.keys, st.skippedKeys, keyErr = s.loadKeys(f.keystore, f.chain)
	st.trusted, st.skippedTrusted, trustErr = s.loadTrusted(f.truststore)
	if st.trusted != nil {
		st.pool = newPool(st.trusted)
	}
	return st, errors.Join(keyErr, trustErr)
}

func (s settings) loadKeys(f, chainFile file) (keys []tls.Certificate, skipped []string, err error) {
	path, key, chain := s[keyKeystore], s[keyInlineKey], s[keyInlineChain]
	origin := s.origin(keyKeystore)
	switch {
	case path != "" && (key != "" || chain != ""):
		return nil, nil, errors.New("set " + keysOfKeystores + ", but not both")
	case (key == "") != (chain == ""):
		return nil, nil, errors.New(keyInlineKey + " and " + keyInlineChain + " must be set together")
	case key != "":
		origin = keyInlineKey + " and " + keyInlineChain
		if err = cmp.Or(f.err, chainFile.err); err == nil {
			keys, skipped, err = keystore.Pairs(chainFile.content, f.content, s[keyKeyPassword])
		}
	case path == "" || f.err != nil:
		err = f.err
	default:
		keys, skipped, err = keystore.File{
			Path:        path,
			Text:        f.content,
			Type:        s["ssl.keystore.type"],
			Password:    s["ssl.keystore.password"],
			KeyPassword: s[keyKeyPassword],
		}.Identities()
	}
	return keys, withPlace(origin, path, skipped), withKey(origin, err)
}

func (s settings) loadTrusted(f file) (certs []*x509.Certificate, skipped []string, err error) {
	path, inline := s[keyTruststore], s[keyInlineTrust]
	origin := s.origin(keyTruststore)
	switch {
	case path != "" && inline != "":
		return nil, nil, errors.New("set " + keyTruststore + " or " + keyInlineTrust + ", but not both")
	case inline != "":
		origin = keyInlineTrust
		if err = f.err; err == nil {
			certs, skipped, err = keystore.Certificates(f.content)
		}
	case path == "" || f.err != nil:
		err = f.err
	default:
		certs, skipped, err = keystore.File{Path: path, Text: f.content, Type: s["ssl.truststore.type"], Password: s["ssl.truststore.password"]}.Trusted()
	}
	return certs, withPlace(origin, path, skipped), withKey(origin, err)
}

// origin returns the key or Java property that has set a store's location.
func (s settings) origin(key string) string { return cmp.Or(s[key+originSuffix], key) }

func withPlace(origin, path string, entries []string) []string {
	for i, entry := range entries {
		entries[i] = cmp.Or(path, origin) + ": " + entry
	}
	return entries
}

func withKey(key string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", key, err)
}
