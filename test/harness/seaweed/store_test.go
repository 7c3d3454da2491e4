package seaweed

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/minio/minio-go/v7"

	"weir/internal/addon/tier/store"
	"weir/internal/addon/tier/store/s3"
	"weir/internal/common/base/rng"
)

func open(t *testing.T, server *Server, bucket, secret string) store.Creator {
	keys := func() (s3.Keys, error) { return s3.Keys{AccessKey: AccessKey, SecretKey: secret}, nil }
	s, err := s3.New(s3.Options{Bucket: bucket, Endpoint: server.Endpoint, PartBytes: s3.MinPartBytes, Credentials: s3.Credentials{Keys: keys}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestStore(t *testing.T) {
	server := Start(t)
	s := open(t, server, Bucket, SecretKey)
	content := make([]byte, 2*s3.MinPartBytes+1)
	rng.New(1).Read(content)
	t.Run("objects", func(t *testing.T) { checkObjects(t, s, content) })
	t.Run("create", func(t *testing.T) { checkCreate(t, s) })
	t.Run("unfinished uploads", func(t *testing.T) { checkUnfinished(t, s, minio.Core{Client: server.Client(t)}, content) })
	t.Run("wrong secret", func(t *testing.T) { checkCause(t, open(t, server, Bucket, "hush"), store.ErrDenied) })
	t.Run("missing bucket", func(t *testing.T) {
		// SeaweedFS creates the bucket of a put by an administrator, so only the probe is asked.
		if err := open(t, server, "absent", SecretKey).Probe(t.Context()); !errors.Is(err, store.ErrNoBucket) {
			t.Error(err)
		}
	})
	server.Process.Kill()
	server.Process.Wait()
	t.Run("stopped", func(t *testing.T) { checkCause(t, s, store.ErrUnreachable) })
}

func checkObjects(t *testing.T, s store.Store, content []byte) {
	ctx := t.Context()
	for _, size := range []int{0, 1, 64 << 10, s3.MinPartBytes, 2 * s3.MinPartBytes, len(content)} {
		key := fmt.Sprint("a b+/", size)
		if n, err := s.Put(ctx, key, bytes.NewReader(content[:size])); err != nil || n != int64(size) {
			t.Fatal(key, n, err)
		}
		for _, r := range [][2]int{{0, 1}, {0, 1 << 28}, {size / 2, 100}, {size, 1}, {size + 5, 1}} {
			got, err := s.Get(ctx, key, int64(r[0]), int64(r[1]), nil)
			if err != nil || !bytes.Equal(got, content[min(r[0], size):min(r[0]+r[1], size)]) {
				t.Errorf("%s, range %v: %d bytes, %v", key, r, len(got), err)
			}
		}
		var listed []store.Object
		err := s.List(ctx, "a b", func(o store.Object) error { listed = append(listed, o); return nil })
		if err != nil || len(listed) != 1 || listed[0].Key != key || listed[0].Size != int64(size) || listed[0].Modified.IsZero() {
			t.Error(listed, err)
		}
		if err := errors.Join(s.Probe(ctx), s.Delete(ctx, key), s.Delete(ctx, key)); err != nil {
			t.Error(err)
		}
		if _, err := s.Get(ctx, key, 0, 1, nil); !errors.Is(err, store.ErrNotFound) {
			t.Error(err)
		}
	}
}

// checkCreate lets writers race for one key. Only the one whose content is stored may succeed.
func checkCreate(t *testing.T, s store.Creator) {
	var writers sync.WaitGroup
	var errs [8]error
	for i := range errs {
		writers.Go(func() { errs[i] = s.Create(t.Context(), "contested", []byte{byte(i)}) })
	}
	writers.Wait()
	stored, err := s.Get(t.Context(), "contested", 0, 10, nil)
	if err != nil || len(stored) != 1 {
		t.Fatal(stored, err)
	}
	for i, err := range errs {
		want := store.ErrExists
		if byte(i) == stored[0] {
			want = nil
		}
		if !errors.Is(err, want) {
			t.Errorf("writer %d got %v, want %v", i, err, want)
		}
	}
}

func checkUnfinished(t *testing.T, s store.Store, client minio.Core, content []byte) {
	ctx, broken := t.Context(), errors.New("broken")
	if _, err := s.Put(ctx, "failed", io.MultiReader(bytes.NewReader(content), iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Error(err)
	}
	if _, err := s.Get(ctx, "failed", 0, 1, nil); !errors.Is(err, store.ErrNotFound) {
		t.Error(err)
	}
	_, err := client.NewMultipartUpload(ctx, Bucket, "crashed", minio.PutObjectOptions{})
	if err = errors.Join(err, s.Delete(ctx, "crashed")); err != nil {
		t.Error(err)
	}
	for upload := range client.ListIncompleteUploads(ctx, Bucket, "", true) {
		t.Errorf("left: %+v", upload)
	}
}

func checkCause(t *testing.T, s store.Store, want error) {
	ctx := t.Context()
	_, put := s.Put(ctx, "k", strings.NewReader("x"))
	_, get := s.Get(ctx, "k", 0, 1, nil)
	for _, err := range []error{s.Probe(ctx), put, get, s.Delete(ctx, "k"), s.List(ctx, "", func(store.Object) error { return nil })} {
		if !errors.Is(err, want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
