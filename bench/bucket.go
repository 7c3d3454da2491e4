package bench

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"
)

// storeDelay is about the time to the first byte of a cloud's object store.
const storeDelay = 50 * time.Millisecond

// bucket has just enough of S3 to take uploads and return them with sendfile. A real store on the same machine would use
// more CPU time than the brokers. It checks no signatures, and its listings are empty.
type bucket struct {
	url   string
	dir   string
	delay atomic.Int64 // nanoseconds before each response
	sent  atomic.Int64 // bytes
}

func startBucket(t testing.TB) *bucket {
	s := &bucket{dir: t.TempDir()}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	<-time.After(time.Duration(s.delay.Load()))
	w.Header().Set("ETag", `"0"`)
	path, query := filepath.Join(s.dir, fmt.Sprintf("%x", sha256.Sum256([]byte(r.URL.Path)))), r.URL.Query()
	var err error
	switch {
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
	case r.Method == http.MethodPost && query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>bench</Bucket></CompleteMultipartUploadResult>")
	case r.Method == http.MethodPut:
		err = storePart(path, query.Get("partNumber"), r.Body)
	case r.Method == http.MethodDelete:
		if err = os.Remove(path); err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
	default:
		err = s.send(w, r, path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	} else if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// storePart relies on Weir's sending the parts of an object in order.
func storePart(path, number string, body io.Reader) error {
	mode := os.O_APPEND
	if number == "" || number == "1" {
		mode = os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(path, os.O_WRONLY|mode, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, body)
	return errors.Join(err, f.Close())
}

func (s *bucket) send(w http.ResponseWriter, r *http.Request, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Now(), f)
	// A refused range has no length.
	if size, err := strconv.ParseInt(w.Header().Get("Content-Length"), 10, 64); err == nil && r.Method == http.MethodGet {
		s.sent.Add(size)
	}
	return f.Close()
}
