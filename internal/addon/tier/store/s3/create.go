package s3

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"

	"github.com/minio/minio-go/v7"

	"weir/internal/addon/tier/store"
)

var (
	errConditionIgnored  = errors.New("it ignores If-None-Match")
	errConditionRejected = errors.New("it does not implement If-None-Match")
)

// Create implements store.Creator. Some servers accept a condition and ignore it, so each attempt first checks that the
// key is free, unless ProbeCondition has succeeded.
func (s *Store) Create(ctx context.Context, key string, data []byte) error {
	if err := store.CheckKey(key); err != nil {
		return err
	}
	return s.request(ctx, key, func(ctx context.Context) error {
		if !s.enforcesCondition.Load() {
			if err := s.checkAbsent(ctx, key); err != nil {
				return err
			}
			ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: discardUnsentOnClose})
		}
		err := s.putIfAbsent(ctx, key, data)
		if errors.Is(err, errConditionRejected) {
			return s.putBytes(ctx, key, data, minio.PutObjectOptions{})
		}
		return err
	})
}

// ProbeCondition implements store.ConditionProber.
func (s *Store) ProbeCondition(ctx context.Context, key string, content []byte) error {
	if err := store.CheckKey(key); err != nil {
		return err
	}
	return s.request(ctx, key, func(ctx context.Context) error {
		err := s.putIfAbsent(ctx, key, content)
		if err == nil {
			return errConditionIgnored
		}
		if !errors.Is(err, store.ErrExists) {
			return err
		}
		s.enforcesCondition.Store(true)
		return nil
	})
}

func (s *Store) checkAbsent(ctx context.Context, key string) error {
	_, err := s.client.StatObject(ctx, s.o.Bucket, key, minio.StatObjectOptions{})
	if err == nil {
		return store.ErrExists
	}
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil
	}
	return err
}

func (s *Store) putIfAbsent(ctx context.Context, key string, data []byte) error {
	if s.rejectsCondition.Load() {
		return errConditionRejected
	}
	var options minio.PutObjectOptions
	options.SetMatchETagExcept("*")
	err := s.putBytes(ctx, key, data, options)
	response := minio.ToErrorResponse(err)
	if response.StatusCode == http.StatusPreconditionFailed {
		return store.ErrExists
	}
	// Alibaba OSS sends this code with status 400.
	if response.StatusCode == http.StatusNotImplemented || response.Code == minio.NotImplemented {
		s.rejectsCondition.Store(true)
		return errConditionRejected
	}
	return err
}

func (s *Store) putBytes(ctx context.Context, key string, data []byte, options minio.PutObjectOptions) error {
	options.StorageClass = s.o.StorageClass
	options.DisableContentSha256 = true
	body := bytes.NewReader(data)
	_, err := s.client.PutObject(ctx, s.o.Bucket, key, body, body.Size(), checksum(data), "", options)
	return err
}

// discardUnsentOnClose keeps the kernel from delivering a cancelled write when a broken network recovers.
func discardUnsentOnClose(info httptrace.GotConnInfo) {
	conn := info.Conn
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only on a broken connection, and then the request fails too
	}
}

// Discard implements store.Discarder. Create makes no multipart uploads, so there are none to look for.
func (s *Store) Discard(ctx context.Context, key string) error {
	if err := store.CheckKey(key); err != nil {
		return err
	}
	return s.request(ctx, key, func(ctx context.Context) error {
		err := s.client.RemoveObject(ctx, s.o.Bucket, key, minio.RemoveObjectOptions{})
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			return nil
		}
		return err
	})
}
