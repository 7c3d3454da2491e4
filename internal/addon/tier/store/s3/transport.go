package s3

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// fallbackRegion is where minio sends the requests for a region of Amazon that its table lacks.
const fallbackRegion = "us-east-1"

const maxPageBytes = 64 << 20

// transport corrects what minio's options cannot.
type transport struct {
	next  http.RoundTripper
	store *Store
	keys  *credentials.Credentials
}

// listingKey marks the context of Store.List.
type listingKey struct{}

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	req, err := t.correctRegion(req)
	if err != nil {
		return nil, err
	}
	if req.Context().Value(listingKey{}) != nil && req.URL.Query().Has("list-type") {
		return t.fetchPage(req)
	}
	return t.next.RoundTrip(req)
}

func (t transport) correctRegion(req *http.Request) (*http.Request, error) {
	region := t.store.o.Region
	bucket, fellBack := strings.CutSuffix(req.URL.Host, amazonHost("s3", fallbackRegion))
	if !fellBack || region == "" || region == fallbackRegion {
		return req, nil
	}
	k, err := t.keys.GetWithContext(&credentials.CredContext{Client: &http.Client{Transport: t.next}, Context: req.Context()})
	if err != nil {
		return nil, err
	}
	req = req.Clone(req.Context())
	req.Host = bucket + amazonHost("s3", region)
	req.URL.Host = req.Host
	return signer.SignV4(*req, k.AccessKeyID, k.SecretAccessKey, k.SessionToken, region), nil
}

func amazonHost(service, region string) string {
	domain := "amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		domain += ".cn"
	} else if strings.HasPrefix(region, "eusc-") {
		domain = "amazonaws.eu"
	}
	return service + "." + region + "." + domain
}

// fetchPage repeats one page of a listing, because minio could only start the whole listing again.
func (t transport) fetchPage(req *http.Request) (page *http.Response, err error) {
	err = t.store.repeat(req.Context(), defaultReadAttempt, func(ctx context.Context, progress func()) error {
		res, err := t.next.RoundTrip(req.WithContext(ctx))
		if err != nil {
			return err
		}
		defer res.Body.Close() //nolint:errcheck // only read
		body, err := io.ReadAll(io.LimitReader(progressReader{res.Body, progress}, maxPageBytes))
		if err != nil {
			return err
		}
		if res.StatusCode == http.StatusTooManyRequests || res.StatusCode == http.StatusServiceUnavailable && bytes.Contains(body, []byte(slowDown)) {
			return minio.ErrorResponse{StatusCode: res.StatusCode, Code: slowDown}
		}
		page, res.Body = res, io.NopCloser(bytes.NewReader(body))
		return nil
	})
	return page, err
}
