package backend

import (
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"strings"

	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/base/textfile"
	"weir/internal/common/config"
	"weir/internal/common/security/bounded"
)

const (
	maxSecretBytes = 1 << 20

	accessKey    = "aws.access.key.id"
	secretKey    = "aws.secret.access.key"
	sessionToken = "aws.session.token"
)

func readCredentials(k *keys) (c s3.Credentials) {
	const fileKey, providerKey = "storage.aws.credentials.file", "storage.aws.credentials.provider.class"
	given := s3.Keys{AccessKey: k.text("storage." + accessKey), SecretKey: k.text("storage." + secretKey), SessionToken: k.text("storage." + sessionToken)}
	file, provider := k.text(fileKey), k.text(providerKey)
	switch {
	case given != s3.Keys{} && (given.AccessKey == "" || given.SecretKey == ""):
		k.refuse("storage."+accessKey, k.fullName("storage."+accessKey)+" and "+k.fullName("storage."+secretKey)+" must both be set")
	case given != s3.Keys{} && file != "":
		k.refuse(fileKey, "the keys are also set directly; remove one of the two")
	case given != s3.Keys{}:
		c.Keys = func() (s3.Keys, error) { return given, nil }
	case file != "":
		c.Keys = func() (s3.Keys, error) { return readCredentialsFile(file) }
	}
	switch strings.TrimPrefix(provider, "software.amazon.awssdk.auth.credentials.") {
	case "", "DefaultCredentialsProvider":
	case "EnvironmentVariableCredentialsProvider":
		c.Only = s3.Environment
	case "ProfileCredentialsProvider":
		c.Only = s3.Profile
	case "WebIdentityTokenFileCredentialsProvider", "ContainerCredentialsProvider", "InstanceProfileCredentialsProvider":
		c.Only = s3.Role
	default:
		k.refuse(providerKey, "Weir runs no Java classes; without this setting it looks in the environment, in the shared credentials file and for a role")
	}
	return c
}

// readCredentialsFile reads properties whose keys may have their prefix. It runs for each request, so that keys can rotate.
func readCredentialsFile(path string) (s3.Keys, error) {
	data, err := bounded.ReadFile(path, maxSecretBytes)
	if err != nil {
		return s3.Keys{}, fmt.Errorf("the credentials file: %w", err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return s3.Keys{}, fmt.Errorf("the credentials file %s: %w", path, err)
	}
	values, err := config.Properties(path, text)
	get := func(name string) string {
		return config.Trim(cmp.Or(values["rsm.config.storage."+name], values[name]))
	}
	if err != nil || get(accessKey) == "" || get(secretKey) == "" { // the error may quote a secret
		return s3.Keys{}, fmt.Errorf("the credentials file %s must have the lines %s=... and %s=...", path, accessKey, secretKey)
	}
	return s3.Keys{AccessKey: get(accessKey), SecretKey: get(secretKey), SessionToken: get(sessionToken)}, nil
}

// readAuthorities returns the system's certificate authorities and those of AWS_CA_BUNDLE, or nil without that variable.
func readAuthorities() (pool *x509.CertPool, err error) {
	path := os.Getenv("AWS_CA_BUNDLE")
	if path == "" {
		return pool, nil
	}
	data, err := bounded.ReadFile(path, maxSecretBytes)
	if err == nil {
		pool, err = x509.SystemCertPool()
	}
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM form", path)
	}
	return pool, nil
}

// keyPairs names the files of encryption keys. It is empty if encryption is off.
type keyPairs struct {
	active string
	files  []keyFiles
}

type keyFiles struct{ id, public, private string }

func readKeyPairs(k *keys) keyPairs {
	pairs := keyPairs{active: k.required("encryption.key.pair.id")}
	listed := false
	for id := range strings.SplitSeq(k.required("encryption.key.pairs"), ",") {
		id = strings.TrimSpace(id)
		listed = listed || id == pairs.active
		prefix := "encryption.key.pairs." + id
		pairs.files = append(pairs.files, keyFiles{id, k.required(prefix + ".public.key.file"), k.required(prefix + ".private.key.file")})
	}
	if !listed {
		k.refuse("encryption.key.pair.id", "it is not one of "+k.fullName("encryption.key.pairs"))
	}
	return pairs
}

func (p keyPairs) load() (*layout.Keyring, error) {
	if p.active == "" {
		return nil, nil
	}
	ring := &layout.Keyring{Active: p.active, Pairs: map[string]*rsa.PrivateKey{}, Random: rand.Reader}
	for _, f := range p.files {
		private, err := readKey[*rsa.PrivateKey](f.private, "PRIVATE KEY", x509.ParsePKCS8PrivateKey)
		if err != nil {
			return nil, err
		}
		public, err := readKey[*rsa.PublicKey](f.public, "PUBLIC KEY", x509.ParsePKIXPublicKey)
		if err != nil {
			return nil, err
		}
		if !public.Equal(&private.PublicKey) {
			return nil, fmt.Errorf("the encryption keys %s and %s are not a pair", f.public, f.private)
		}
		ring.Pairs[f.id] = private
	}
	if _, _, err := ring.NewCipher(); err != nil { // a key that is too short
		return nil, err
	}
	return ring, nil
}

func readKey[K any](path, kind string, parse func([]byte) (any, error)) (key K, err error) {
	data, err := bounded.ReadFile(path, maxSecretBytes)
	if err != nil {
		return key, fmt.Errorf("encryption key: %w", err)
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return key, fmt.Errorf("encryption key %s: %w", path, err)
	}
	if block, _ := pem.Decode([]byte(text)); block != nil {
		parsed, err := parse(block.Bytes)
		if key, ok := parsed.(K); ok && err == nil {
			return key, nil
		}
	}
	return key, fmt.Errorf("encryption key %s: not an unencrypted RSA key in PEM form that starts with -----BEGIN %s-----", path, kind)
}
