// Package seaweed starts SeaweedFS, a real S3 server, on loopback for one test. Its own tests check Weir's S3 store.
//
// The program is WEIR_SEAWEED, or else `weed` in the PATH. To get it:
//
//	micromamba create -y -p DIR -c conda-forge seaweedfs
//	export WEIR_SEAWEED=DIR/bin/weed
package seaweed

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"weir/test/harness/testnode"
)

// The bucket that exists, and the keys that may change it.
const (
	Bucket    = "weir"
	AccessKey = "weir-test"
	SecretKey = "weir-test-secret"
	Region    = "us-east-1"
)

const (
	readerAccessKey = "weir-reader"
	readerSecretKey = "weir-reader-secret"
)

// Server is a running SeaweedFS.
type Server struct {
	Endpoint *url.URL
	// Process may be sent signals. The test's cleanup kills it.
	Process *os.Process
}

// Start returns once the bucket takes objects. It skips the test unless testnode.Interop is true.
func Start(t testing.TB) *Server {
	t.Helper()
	testnode.NeedsInterop(t)
	program, err := exec.LookPath(cmp.Or(os.Getenv("WEIR_SEAWEED"), "weed"))
	if err != nil {
		t.Fatalf("SeaweedFS is missing: %v\nrun `micromamba create -y -p DIR -c conda-forge seaweedfs`, and set WEIR_SEAWEED=DIR/bin/weed", err)
	}
	dir := testnode.TempDir(t)
	identities := fmt.Sprintf(`{"identities":[
		{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List"]},
		{"name":"reader","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Read","List"]}]}`,
		AccessKey, SecretKey, readerAccessKey, readerSecretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600); err != nil {
		t.Fatal(err)
	}
	port := testnode.FreePort(t)
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=64MiB", "-filer.localSocket=" + filepath.Join(dir, "filer.sock"),
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=" + filepath.Join(dir, "s3.sock"), fmt.Sprint("-s3.port=", port)}
	for _, flag := range strings.Fields("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc") {
		args = append(args, fmt.Sprintf("-%s=%d", flag, testnode.FreePort(t)))
	}
	var output strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, []string{"HOME=" + dir, "TMPDIR=" + dir}, &output, &output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _ = cmd.Process.Kill(), cmd.Wait()
		if text := output.String(); t.Failed() {
			t.Log("the end of SeaweedFS's log:\n" + text[max(0, len(text)-3000):])
		}
	})
	s := &Server{Endpoint: &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)}, Process: cmd.Process}
	s.awaitBucket(t)
	return s
}

func (s *Server) awaitBucket(t testing.TB) {
	client := s.Client(t)
	testnode.Until(t, 2*time.Minute, "SeaweedFS creates a bucket", func() error {
		return client.MakeBucket(t.Context(), Bucket, minio.MakeBucketOptions{})
	})
	testnode.Until(t, 2*time.Minute, "SeaweedFS takes objects", func() error {
		if _, err := client.PutObject(t.Context(), Bucket, "ready", strings.NewReader("x"), 1, minio.PutObjectOptions{}); err != nil {
			return err
		}
		return client.RemoveObject(t.Context(), Bucket, "ready", minio.RemoveObjectOptions{})
	})
}

// Client returns a client with which a test can look at the bucket.
func (s *Server) Client(t testing.TB) *minio.Client {
	client, err := minio.New(s.Endpoint.Host, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Region: Region, MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// Settings returns the keys with which a node tiers below a prefix of the bucket.
func (s *Server) Settings(prefix string) map[string]string {
	return map[string]string{
		"weir.remote.storage.url":                  fmt.Sprintf("s3://%s/%s?endpoint=%s&region=%s", Bucket, prefix, s.Endpoint, Region),
		"rsm.config.storage.aws.access.key.id":     AccessKey,
		"rsm.config.storage.aws.secret.access.key": SecretKey,
	}
}

// ReadOnlySettings is Settings with credentials that can only get and list objects.
func (s *Server) ReadOnlySettings(prefix string) map[string]string {
	settings := s.Settings(prefix)
	settings["rsm.config.storage.aws.access.key.id"] = readerAccessKey
	settings["rsm.config.storage.aws.secret.access.key"] = readerSecretKey
	return settings
}
