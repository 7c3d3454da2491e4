// Package s3 is the store that is a bucket of Amazon S3 or of a server with its API. It is the only user of minio-go.
package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
)

// Sizes of the parts of an upload. Each running upload holds one part in memory.
const (
	MinPartBytes     = 5 << 20
	DefaultPartBytes = 8 << 20
)

// Options describe a bucket.
type Options struct {
	Bucket string
	// Prefix is what Probe lists, because a policy may allow only that. Keys are used as they are given.
	Prefix   string
	Endpoint *url.URL // nil: Amazon S3
	Region   string   // empty: the server is asked
	// PathStyle puts the bucket in the path instead of the host name. nil: except at Amazon and a few other providers.
	PathStyle      *bool
	SkipTLSVerify  bool
	StorageClass   string
	PartBytes      int            // 0: DefaultPartBytes
	RequestTimeout time.Duration  // of one request with its retries; 0: two minutes
	AttemptTimeout time.Duration  // of its first attempt; 0: defaultReadAttempt for reads
	Authorities    *x509.CertPool // nil: those of the system
	Credentials    Credentials
}

// Store implements store.Store.
type Store struct {
	o      Options
	client *minio.Core

	// What the server has been seen to do with If-None-Match.
	enforcesCondition, rejectsCondition atomic.Bool
}

// New returns a store without contacting it.
func New(o Options) (*Store, error) {
	o.PartBytes, o.RequestTimeout = cmp.Or(o.PartBytes, DefaultPartBytes), cmp.Or(o.RequestTimeout, 2*time.Minute)
	endpoint := cmp.Or(o.Endpoint, &url.URL{Scheme: "https", Host: "s3.amazonaws.com"})
	secure := endpoint.Scheme == "https"
	network, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	network.MaxIdleConnsPerHost = 64 // readers keep many requests in flight
	if secure {
		network.TLSClientConfig.InsecureSkipVerify = o.SkipTLSVerify
		network.TLSClientConfig.RootCAs = cmp.Or(o.Authorities, network.TLSClientConfig.RootCAs)
	}
	return newStore(o, endpoint, network)
}

func newStore(o Options, endpoint *url.URL, network http.RoundTripper) (*Store, error) {
	s, keys := &Store{o: o}, credentials.New(o.Credentials.newChain(endpoint, o.Region))
	options := &minio.Options{Secure: endpoint.Scheme == "https", Transport: transport{network, s, keys}, Region: o.Region, MaxRetries: 3, Creds: keys}
	if o.PathStyle != nil && *o.PathStyle {
		options.BucketLookup = minio.BucketLookupPath
	} else if o.PathStyle != nil {
		options.BucketLookup = minio.BucketLookupDNS
	}
	client, err := minio.NewCore(endpoint.Host, options)
	if err != nil {
		return nil, err
	}
	client.SetS3EnableDualstack(false) // as Amazon's own clients; private endpoints may not serve those names
	s.client = client
	return s, nil
}

func (s *Store) explain(ctx context.Context, key string, err error) error {
	if err == nil {
		return nil
	}
	where := "s3://" + s.o.Bucket + "/" + key
	response, responded := errors.AsType[minio.ErrorResponse](err)
	said := fmt.Sprintf("%.60q: %.300q", response.Code, response.Message)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", where, context.Cause(ctx))
	case errors.Is(err, store.ErrDenied):
		return fmt.Errorf("%s: %w", where, err)
	case !responded && (errors.As(err, new(net.Error)) || errors.Is(err, io.ErrUnexpectedEOF)):
		return fmt.Errorf("%s: %w: %w", where, store.ErrUnreachable, err)
	case !responded:
		return fmt.Errorf("%s: %w", where, err)
	case response.Code == minio.NoSuchBucket:
		return fmt.Errorf("s3://%s: %w", s.o.Bucket, store.ErrNoBucket)
	case response.Code == minio.NoSuchKey:
		return fmt.Errorf("%s: %w", where, store.ErrNotFound)
	case response.Code == "InvalidObjectState":
		return fmt.Errorf("%s: %w", where, store.ErrArchived)
	case response.Code == "SecondLevelDomainForbidden", response.Code == "PathStyleDomainForbidden": // OSS and COS
		return fmt.Errorf("%s: %w; set path-style=false in the URL (%s)", where, store.ErrDenied, said)
	case response.StatusCode == http.StatusForbidden, response.StatusCode == http.StatusUnauthorized,
		response.Code == "ExpiredToken", response.Code == "InvalidToken":
		return fmt.Errorf("%s: %w; check the credentials and their permissions (%s)", where, store.ErrDenied, said)
	case response.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("%s: %w: status %d (%s)", where, store.ErrUnreachable, response.StatusCode, said)
	}
	return fmt.Errorf("%s: status %d (%s)", where, response.StatusCode, said)
}

// Probe implements store.Store.
func (s *Store) Probe(ctx context.Context) error {
	return s.request(ctx, s.o.Prefix, func(ctx context.Context) error {
		for object := range s.client.ListObjectsIter(ctx, s.o.Bucket, minio.ListObjectsOptions{Prefix: s.o.Prefix, MaxKeys: 1}) {
			return object.Err
		}
		return ctx.Err()
	})
}

// List implements store.Store. A listing may take long, so the timeout applies to the wait for each object.
func (s *Store) List(ctx context.Context, prefix string, visit func(store.Object) error) error {
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, listingKey{}, true))
	defer cancel(nil)
	stalled := clock.System{}.AfterFunc(s.o.RequestTimeout, func() {
		cancel(fmt.Errorf("%w: the listing has made no progress for %v", store.ErrUnreachable, s.o.RequestTimeout))
	})
	defer stalled.Stop()
	for object := range s.client.ListObjectsIter(ctx, s.o.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
		stalled.Stop()
		if object.Err != nil {
			return s.explain(ctx, prefix, object.Err)
		}
		if err := visit(store.Object{Key: object.Key, Size: object.Size, Modified: object.LastModified}); err != nil {
			return err
		}
		stalled.Reset(s.o.RequestTimeout)
	}
	return s.explain(ctx, prefix, ctx.Err()) // the iterator may end silently
}

// Get implements store.Store.
func (s *Store) Get(ctx context.Context, key string, offset, length int64, buf []byte) (data []byte, err error) {
	if err := store.CheckKey(key); err != nil || length <= 0 {
		return nil, err
	}
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+length-1); err != nil {
		return nil, err
	}
	err = s.retry(ctx, key, defaultReadAttempt, func(ctx context.Context, progress func()) error {
		body, info, header, err := s.client.GetObject(ctx, s.o.Bucket, key, options)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil
		} else if err != nil {
			return err
		}
		defer body.Close() //nolint:errcheck // only read
		if info.Size > length || offset > 0 && info.Size != 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
			return errors.New("the server ignores the range of a read")
		}
		if info.Size < 0 {
			data, err = io.ReadAll(io.LimitReader(progressReader{body, progress}, length))
			data = append(buf[:0], data...)
			return err
		}
		data = store.Resize(buf, info.Size)
		_, err = io.ReadFull(progressReader{body, progress}, data)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// Delete implements store.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := store.CheckKey(key); err != nil {
		return err
	}
	return s.request(ctx, key, func(ctx context.Context) error {
		err := s.client.RemoveObject(ctx, s.o.Bucket, key, minio.RemoveObjectOptions{})
		if err != nil && minio.ToErrorResponse(err).Code != minio.NoSuchKey {
			return err
		}
		// Listing the parts that a crashed broker left is a permission of its own, and not every server has the request.
		err = s.client.RemoveIncompleteUpload(ctx, s.o.Bucket, key)
		if status := minio.ToErrorResponse(err).StatusCode; status/100 == 4 || status == http.StatusNotImplemented {
			return nil
		}
		return err
	})
}

// Put implements store.Store. The server checks the MD5 of every part, and the stored size is read back.
func (s *Store) Put(ctx context.Context, key string, body io.Reader) (size int64, err error) {
	if err := store.CheckKey(key); err != nil {
		return 0, err
	}
	parts := &partReader{body: body, limit: s.o.PartBytes}
	if err := parts.readNext(); err != nil {
		return 0, err
	}
	options := minio.PutObjectOptions{StorageClass: s.o.StorageClass, DisableContentSha256: true}
	if parts.ended {
		err = s.request(ctx, key, func(ctx context.Context) error {
			_, err := s.client.PutObject(ctx, s.o.Bucket, key, bytes.NewReader(parts.part), parts.total, parts.checksum(), "", options)
			return err
		})
	} else {
		err = s.putParts(ctx, key, parts, options)
	}
	if err != nil {
		return 0, err
	}
	return parts.total, s.request(ctx, key, func(ctx context.Context) error {
		info, err := s.client.StatObject(ctx, s.o.Bucket, key, minio.StatObjectOptions{})
		if response := minio.ToErrorResponse(err); response.StatusCode == http.StatusServiceUnavailable {
			response.Code = slowDown // the response to a HEAD has no body that could say so
			return response
		}
		if err == nil && info.Size != parts.total {
			return fmt.Errorf("%d bytes were sent, but the object has %d", parts.total, info.Size)
		}
		return err
	})
}

func (s *Store) putParts(ctx context.Context, key string, parts *partReader, options minio.PutObjectOptions) error {
	var id string
	err := s.request(ctx, key, func(ctx context.Context) (err error) {
		id, err = s.client.NewMultipartUpload(ctx, s.o.Bucket, key, options)
		return err
	})
	if err != nil {
		return err
	}
	var sent []minio.CompletePart
	for len(parts.part) > 0 && err == nil {
		err = s.request(ctx, key, func(ctx context.Context) error {
			part, err := s.client.PutObjectPart(ctx, s.o.Bucket, key, id, len(sent)+1, bytes.NewReader(parts.part), int64(len(parts.part)),
				minio.PutObjectPartOptions{Md5Base64: parts.checksum(), DisableContentSha256: true})
			if err == nil {
				sent = append(sent, minio.CompletePart{PartNumber: len(sent) + 1, ETag: part.ETag})
			}
			return err
		})
		if err == nil {
			err = parts.readNext()
		}
	}
	if err == nil {
		err = s.request(ctx, key, func(ctx context.Context) error {
			_, err := s.client.CompleteMultipartUpload(ctx, s.o.Bucket, key, id, sent, minio.PutObjectOptions{})
			return err
		})
	}
	if err != nil {
		// Parts cost money. If this attempt fails too, Delete removes them.
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		_ = s.client.AbortMultipartUpload(cleanup, s.o.Bucket, key, id)
	}
	return err
}

// partReader cuts a body into parts that can be sent again.
type partReader struct {
	body  io.Reader
	limit int
	part  []byte
	total int64
	ended bool
}

func (r *partReader) readNext() error {
	if r.part == nil {
		r.part = make([]byte, 0, min(r.limit, 64<<10)) // most objects are small
	}
	for r.part = r.part[:0]; !r.ended && len(r.part) < r.limit; {
		if len(r.part) == cap(r.part) {
			r.part = append(make([]byte, 0, r.limit), r.part...)
		}
		n, err := r.body.Read(r.part[len(r.part):cap(r.part)])
		r.part, r.total, r.ended = r.part[:len(r.part)+n], r.total+int64(n), err == io.EOF
		if err != nil && !r.ended {
			return err
		}
	}
	return nil
}

func (r *partReader) checksum() string { return checksum(r.part) }

func checksum(data []byte) string {
	sum := md5.Sum(data)
	return base64.StdEncoding.EncodeToString(sum[:])
}
