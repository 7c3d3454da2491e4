package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"weir/internal/addon/tier/store"
)

// serve returns a store whose server is handle. test/harness/seaweed has the tests against a real server.
func serve(t *testing.T, c Credentials, handle http.HandlerFunc) *Store {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		handle(w, r)
	}))
	t.Cleanup(server.Close)
	endpoint, _ := url.Parse(server.URL)
	s, err := New(Options{Bucket: "bucket", Endpoint: endpoint, Region: "r", Credentials: c})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func staticKeys() Credentials {
	return Credentials{Keys: func() (Keys, error) { return Keys{AccessKey: "a", SecretKey: "s"}, nil }}
}

func TestPutSendsChecksumAndReadsSizeBack(t *testing.T) {
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			w.Header().Set("Content-Length", "4")
		} else if body, _ := io.ReadAll(r.Body); string(body) != "hello" || r.Header.Get("Content-MD5") != "XUFAKrxLKna5cZ2REBfFkg==" {
			t.Errorf("%q with %v", body, r.Header)
		}
	})
	if _, err := s.Put(t.Context(), "k", strings.NewReader("hello")); !strings.Contains(fmt.Sprint(err), "the object has 4") {
		t.Error(err)
	}
}

func TestWrongBytesAreNotReturned(t *testing.T) {
	s := serve(t, staticKeys(), func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "5")
		io.WriteString(w, "he")
	})
	if _, err := s.Get(t.Context(), "k", 1, 9, nil); !strings.Contains(fmt.Sprint(err), "ignores the range") {
		t.Error(err)
	}
	if _, err := s.Get(t.Context(), "k", 0, 9, nil); !errors.Is(err, store.ErrUnreachable) {
		t.Error(err)
	}
}

func TestCancelledCallsReturnTheCause(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cause := errors.New("deadline")
	s := serve(t, staticKeys(), func(_ http.ResponseWriter, r *http.Request) {
		cancel(cause)
		<-r.Context().Done()
	})
	for _, err := range []error{s.List(ctx, "", nil), s.Probe(ctx), s.Delete(ctx, "k")} {
		if !errors.Is(err, cause) {
			t.Error(err)
		}
	}
}

func TestCredentialsComeFromEnvironmentThenFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_PROFILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", file+"-config")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
	signer := func() (string, error) {
		data, err := serve(t, Credentials{}, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, r.Header.Get("Authorization"))
		}).Get(t.Context(), "k", 0, 999, nil)
		return string(data), err
	}
	if _, err := signer(); !errors.Is(err, store.ErrDenied) || !strings.Contains(err.Error(), "no credentials") {
		t.Error(err)
	}
	os.WriteFile(file, []byte("[default]\naws_access_key_id = in-file\naws_secret_access_key = s\n"), 0o600)
	if got, err := signer(); !strings.Contains(got, "=in-file/") {
		t.Error(got, err)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "in-environment")
	if got, err := signer(); !strings.Contains(got, "=in-environment/") {
		t.Error(got, err)
	}
}

// This test only lists the sources, and sends nothing.
func TestNoRoleIsAskedForAServerOnLoopback(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "")
	for host, want := range map[string]bool{"127.0.0.1:1": false, "127.3.2.1": false, "[::1]:1": false, "LOCALHOST:1": false, "s3.example": true} {
		for _, c := range []Credentials{{}, {Only: Role}} {
			if got := slices.Contains(c.sources(&url.URL{Host: host}), Role); got != want {
				t.Errorf("%s: %v", host, got)
			}
		}
	}
}

func TestListingThatStandsStillEnds(t *testing.T) {
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "<ListBucketResult>")
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	s.o.RequestTimeout = 50 * time.Millisecond
	if err := s.List(t.Context(), "", nil); !errors.Is(err, store.ErrUnreachable) {
		t.Error(err)
	}
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestArchivedObjectDoesNotBlameTheCredentials(t *testing.T) {
	s := serve(t, staticKeys(), func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusForbidden, "InvalidObjectState") })
	if _, err := s.Get(t.Context(), "k", 0, 1, nil); !errors.Is(err, store.ErrArchived) {
		t.Error(err)
	}
}

func TestSilentReadIsRepeated(t *testing.T) {
	var requests atomic.Int32
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		switch requests.Add(1) {
		case 1:
		case 2:
			io.WriteString(w, "he")
			http.NewResponseController(w).Flush()
		default:
			io.WriteString(w, "hello")
			return
		}
		<-r.Context().Done()
	})
	s.o.AttemptTimeout = 20 * time.Millisecond
	if data, err := s.Get(t.Context(), "k", 0, 9, nil); string(data) != "hello" {
		t.Errorf("%q, %v", data, err)
	}
}

func TestThrottledPartIsRepeated(t *testing.T) {
	var puts atomic.Int32
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); {
		case r.URL.Query().Has("uploads"):
			io.WriteString(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
		case r.Method == http.MethodPut && puts.Add(1) <= 3:
			refuse(w, http.StatusServiceUnavailable, slowDown)
		case r.Method == http.MethodPost:
			if strings.Count(string(body), "<PartNumber>") != 2 {
				t.Errorf("the parts are %s", body)
			}
			io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
		case r.Method == http.MethodHead:
			w.Header().Set("Content-Length", "5")
		}
	})
	s.o.PartBytes = 3
	if _, err := s.Put(t.Context(), "k", strings.NewReader("hello")); err != nil {
		t.Error(err)
	}
}

func TestValidKeysOutlastAFailedRenewal(t *testing.T) {
	c := &chain{} // without sources, every renewal fails
	c.value.AccessKeyID, c.value.Expiration = "old", time.Now().Add(time.Hour)
	if value, err := c.Retrieve(); err != nil || value.AccessKeyID != "old" {
		t.Error(value, err)
	}
	c.value.Expiration = time.Now()
	if _, err := c.Retrieve(); !errors.Is(err, store.ErrDenied) {
		t.Error(err)
	}
}

// This test only builds the provider, and sends nothing.
func TestOnlyAWebIdentityUsesTheSTSEndpoint(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL_STS", "https://sts.example")
	for file, want := range map[string]string{"token": "https://sts.example", "": ""} {
		t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", file)
		if role, ok := new(chain).newProvider(Role).(*credentials.IAM); !ok || role.Endpoint != want {
			t.Errorf("with the token file %q: %+v", file, role)
		}
	}
}

// inMemory serves all hosts without a socket, so that no request can leave the process.
type inMemory http.HandlerFunc

func (handle inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	handle(w, r)
	return w.Result(), nil
}

func TestUnknownRegionGetsItsOwnHost(t *testing.T) {
	o := Options{Bucket: "bucket", Region: "xx-new-1", Credentials: staticKeys(), RequestTimeout: time.Minute}
	s, err := newStore(o, &url.URL{Scheme: "https", Host: "s3.amazonaws.com"}, inMemory(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Host != "bucket.s3.xx-new-1.amazonaws.com" || r.Host != r.URL.Host || !strings.Contains(r.Header.Get("Authorization"), "/xx-new-1/s3/") {
			t.Errorf("%s with %v", r.URL, r.Header)
		}
		io.WriteString(w, "<ListBucketResult/>")
	}))
	if err == nil {
		err = s.Probe(t.Context())
	}
	if err != nil {
		t.Error(err)
	}
}

func TestProfileAssumesItsRole(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	os.WriteFile(file, []byte(`[default]
aws_access_key_id = user
aws_secret_access_key = s
[profile first]
role_arn = a
source_profile = default
[profile second]
role_arn = b
source_profile = first
[profile instance]
role_arn = c
credential_source = Ec2InstanceMetadata
`), 0o600)
	t.Setenv("AWS_CONFIG_FILE", file)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file+"-missing")
	t.Setenv("AWS_ENDPOINT_URL_STS", "http://127.0.0.1")
	sts := inMemory(func(w http.ResponseWriter, r *http.Request) {
		signer, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential="), "/")
		fmt.Fprintf(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
			<AccessKeyId>%s.%s</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials></AssumeRoleResult></AssumeRoleResponse>`, signer, r.FormValue("RoleArn"))
	})
	for profile, want := range map[string]string{"default": "user <nil>", "first": "user.a <nil>", "second": "user.a.b <nil>", "instance": "no usable source"} {
		t.Setenv("AWS_PROFILE", profile)
		c := Credentials{Only: Profile}.newChain(&url.URL{Host: "127.0.0.1"}, "r")
		value, err := c.RetrieveWithCredContext(&credentials.CredContext{Client: &http.Client{Transport: sts}})
		if got := fmt.Sprintln(value.AccessKeyID, err); !strings.Contains(got, want) {
			t.Errorf("%s: %s", profile, got)
		}
	}
}

func TestPageOfAListingIsRepeated(t *testing.T) {
	var attempts atomic.Int32
	s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
		const page = "<ListBucketResult><Contents><Key>%s</Key></Contents>%s</ListBucketResult>"
		switch {
		case !r.URL.Query().Has("continuation-token"):
			fmt.Fprintf(w, page, "b", "<IsTruncated>true</IsTruncated><NextContinuationToken>1</NextContinuationToken>")
		case attempts.Add(1) == 1:
			<-r.Context().Done()
		case attempts.Load() <= 4:
			refuse(w, http.StatusServiceUnavailable, slowDown)
		default:
			fmt.Fprintf(w, page, "a", "")
		}
	})
	s.o.AttemptTimeout = 20 * time.Millisecond
	keys := ""
	if err := s.List(t.Context(), "", func(o store.Object) error { keys += o.Key; return nil }); err != nil || keys != "ba" {
		t.Errorf("%q, %v", keys, err)
	}
}

func TestDiscardSendsOneRequest(t *testing.T) {
	var requests atomic.Int64
	s := serve(t, staticKeys(), func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusNoContent)
	})
	if err := s.Discard(t.Context(), "k"); err != nil || requests.Load() != 1 {
		t.Errorf("got %v after %d requests", err, requests.Load())
	}
}

func TestFullAndFailedStoresAreToldApart(t *testing.T) {
	codes := map[int]string{400: "XMinioAdminBucketQuotaExceeded", 409: "Conflict", 500: "Broken", 507: "NoSpace"}
	for status, code := range codes {
		s := serve(t, staticKeys(), func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodHead {
				w.WriteHeader(http.StatusNotFound)
				return
			}
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		})
		err := s.Create(t.Context(), "k", nil)
		isFull := status == 400 || status == 507
		if errors.Is(err, store.ErrFull) != isFull || errors.Is(err, store.ErrInternal) != (status == 500) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
