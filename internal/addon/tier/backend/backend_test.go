package backend

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
)

const (
	byURL   = config.KeyStoreURL + "="
	byAiven = "remote.log.storage.system.enable=true " + keyClass + "=" + aivenClass + " +storage.backend.class="
)

// parse takes settings separated by spaces, in which + stands for rsm.config.
func parse(t *testing.T, settings string) (*Settings, error) {
	t.Helper()
	t.Setenv("AWS_ENDPOINT_URL", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	static, _, err := config.Load("f", []byte(strings.NewReplacer(" +", "\nrsm.config.", " ", "\n").Replace(settings)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return Parse(static)
}

func TestStoresAreNamed(t *testing.T) {
	for settings, want := range map[string]string{
		byURL + "s3://bkt": "s3://bkt/",
		byURL + "s3://bkt/a/b/?endpoint=http://127.0.0.1:1/&region=r&path-style=true":                          "s3://bkt/a/b/ at http://127.0.0.1:1",
		byURL + "file:///a%20b +compression.enabled=TRUE":                                                      "file:///a b",
		byURL + "file:///d?layout=local":                                                                       "file:///d/kafka-tiered-storage",
		keyClass + "=" + localClass + " +dir=/d":                                                               "file:///d/kafka-tiered-storage",
		byAiven + directoryBackend + " +storage.root=/d +chunk.size=9 +fetch.chunk.cache.size=1":               "file:///d",
		byAiven + s3Backend + " +storage.s3.bucket.name=bkt +key.prefix=p- +storage.s3.endpoint.url=https://h": "s3://bkt/p- at https://h",
	} {
		if s, err := parse(t, settings); err != nil || s.String() != want || s.Warnings != nil {
			t.Errorf("%s: %v, %v", settings, s, err)
		}
	}
	if s, _ := parse(t, byURL+"file:///d +chunksize=1"); len(s.Warnings) != 1 || s.Warnings[0].Key != "rsm.config.chunksize" {
		t.Error(s.Warnings)
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	for settings, want := range map[string]string{
		"remote.log.storage.system.enable=true":                            "needs a store",
		byURL + "gs://bkt":                                                 "not of the form",
		byURL + "file://d":                                                 "three slashes",
		byURL + "s3://host:9000/bkt":                                       "belongs in the endpoint",
		byURL + "s3://bkt/a/../b":                                          "the prefix",
		byURL + "s3://bkt?endpoint=host:9000":                              "https://host:port",
		byURL + "s3://bkt?pathstyle=true":                                  "unknown parameter",
		byURL + "s3://bkt +key.prefix=p":                                   "already says",
		byURL + "s3://bkt " + keyClass + "=" + aivenClass:                  "also names a store",
		byURL + "s3://bkt " + keyMetadataClass + "=a.B":                    "__remote_log_metadata",
		byURL + "s3://bkt +storage.aws.secret.access.key=hush":             "must both be set",
		byURL + "s3://bkt +storage.aws.credentials.provider.class=a.B":     "no Java classes",
		byURL + "s3://bkt +segment.format=iceberg":                         "Iceberg",
		byURL + "s3://bkt +encryption.enabled=true":                        "needs a value for rsm.config.encryption.key.pair.id",
		byURL + "s3://bkt +encryption.enabled=yes":                         "f:2: rsm.config.encryption.enabled",
		byURL + "s3://bkt +compression.enabled=true +chunk.size=100000000": "from 1 to 67108864",
		keyClass + "=a.B":                                                  "no Java classes",
		byAiven + "io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage":    "Google Cloud Storage",
		byAiven + directoryBackend + " +storage.root=/d +key.prefix=../":   "the prefix",
	} {
		if _, err := parse(t, settings); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", settings, err)
		}
	}
}

func TestCredentialsFileMayRotate(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	s, err := parse(t, byURL+"s3://bkt +storage.aws.credentials.file="+path)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]s3.Keys{
		"aws.access.key.id=a\naws.secret.access.key=b":                                   {AccessKey: "a", SecretKey: "b"},
		"\ufeffrsm.config.storage.aws.access.key.id=c\r\naws.secret.access.key = d \r\n": {AccessKey: "c", SecretKey: "d"},
		"aws.secret.access.key=hush\\u":                                                  {},
	} {
		os.WriteFile(path, []byte(text), 0o600)
		if got, err := s.bucket.Credentials.Keys(); got != want || (err != nil) != (want == s3.Keys{}) || strings.Contains(fmt.Sprint(err), "hush") {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

func TestKeyPairsMustMatch(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a", "b"} {
		key, _ := rsa.GenerateKey(rand.Reader, 2048)
		private, _ := x509.MarshalPKCS8PrivateKey(key)
		public, _ := x509.MarshalPKIXPublicKey(&key.PublicKey)
		os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600)
		os.WriteFile(filepath.Join(dir, name+".pub"), pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public}), 0o600)
	}
	for public, want := range map[string]string{"a.pub": "<nil>", "b.pub": "not a pair", "a": "BEGIN PUBLIC KEY", "c": "no such file"} {
		s, err := parse(t, byURL+"file:///d +encryption.enabled=true +encryption.key.pair.id=k +encryption.key.pairs=k"+
			" +encryption.key.pairs.k.private.key.file="+dir+"/a +encryption.key.pairs.k.public.key.file="+dir+"/"+public)
		if err == nil {
			_, err = s.Open(memfs.New())
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", public, err)
		}
	}
}

func TestPrivateAuthorityIsTrusted(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<ListBucketResult/>") }))
	defer server.Close()
	s, err := parse(t, byURL+"s3://bkt?region=r&endpoint="+server.URL+" +storage.aws.access.key.id=a +storage.aws.secret.access.key=s")
	if err != nil {
		t.Fatal(err)
	}
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	t.Setenv("AWS_CA_BUNDLE", bundle)
	if _, err := s.Open(nil); err != nil || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0].Message, bundle) {
		t.Errorf("without the file: %v, warnings %v", err, s.Warnings)
	}
	os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	a, err := s.Open(nil)
	if err == nil {
		err = a.Probe(t.Context())
	}
	if err != nil {
		t.Error(err)
	}
}
