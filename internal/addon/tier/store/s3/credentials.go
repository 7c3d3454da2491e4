package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"weir/internal/addon/tier/store"
	"weir/internal/common/base/clock"
)

// Keys are secret.
type Keys struct{ AccessKey, SecretKey, SessionToken string }

// Source is one of the places where Amazon's clients look for credentials.
type Source string

// The sources, in the order in which they are tried.
const (
	Environment Source = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	profileRole Source = "the profile's role_arn"
	Profile     Source = "the shared credentials file"
	// Role is a web identity or a container's role if their variables are set, and otherwise the instance's role.
	Role Source = "the role of the pod, container or instance"
)

// Credentials say where keys come from. The zero value tries every Source.
type Credentials struct {
	// Keys is called before each request, and replaces the sources.
	Keys func() (Keys, error)
	// Only restricts the search to one source.
	Only Source
}

// sources leaves out roles for a server on this machine. A role's keys are of no use there, and so no test, whose servers
// are all on loopback, can reach a metadata service.
func (c Credentials) sources(endpoint *url.URL) []Source {
	address, _ := netip.ParseAddr(endpoint.Hostname())
	local := address.IsLoopback() || address.IsUnspecified() || strings.EqualFold(endpoint.Hostname(), "localhost")
	assigned := os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") + os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") + os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	noRole := local || assigned == "" && strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")
	return slices.DeleteFunc([]Source{Environment, profileRole, Profile, Role}, func(s Source) bool {
		if s == profileRole {
			return c.Only != "" && c.Only != Profile || local && os.Getenv("AWS_ENDPOINT_URL_STS") == ""
		}
		return c.Only != "" && s != c.Only || s == Role && noRole
	})
}

// chain differs from minio's in that it reports why it found nothing, instead of sending requests unsigned.
// credentials.Credentials serializes its calls.
type chain struct {
	keys    func() (Keys, error)
	sources []Source
	hasRole bool // a profile may use Role as its source
	region  string
	current credentials.Provider
	value   credentials.Value // from current
	retryAt time.Time         // of a renewal that has failed
}

func (c Credentials) newChain(endpoint *url.URL, region string) *chain {
	return &chain{keys: c.Keys, sources: c.sources(endpoint), hasRole: slices.Contains(Credentials{}.sources(endpoint), Role), region: region}
}

func (c *chain) IsExpired() bool {
	return c.current == nil || c.current.IsExpired() && !clock.System{}.Now().Before(c.retryAt)
}

func (c *chain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(&credentials.CredContext{})
}

func (c *chain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	if c.keys != nil {
		k, err := c.keys()
		if err != nil {
			return credentials.Value{}, fmt.Errorf("%w: %w", store.ErrDenied, err)
		}
		return credentials.Value{AccessKeyID: k.AccessKey, SecretAccessKey: k.SecretKey, SessionToken: k.SessionToken, SignerType: credentials.SignatureV4}, nil
	}
	tried := []string{"rsm.config.storage.aws.access.key.id"}
	for _, source := range c.sources {
		provider, value, err := c.retrieveFrom(*cc, source)
		switch {
		case err == nil && value.AccessKeyID != "" && value.SecretAccessKey != "":
			if c.current, c.value = provider, value; source == profileRole {
				c.sources = []Source{source} // a failed renewal must not change the identity
			}
			return value, nil
		case err == nil || source == Profile && errors.Is(err, fs.ErrNotExist):
			tried = append(tried, string(source))
		case source == Profile: // the parser's error may quote a secret
			tried = append(tried, string(source)+" (unreadable, or without the profile)")
		default:
			tried = append(tried, fmt.Sprintf("%s (%.300q)", source, err.Error()))
		}
	}
	// Renewal begins well before the keys expire. If it keeps failing, requests report that shortly before they do.
	if next := (clock.System{}).Now().Add(30 * time.Second); next.Before(c.value.Expiration) {
		c.retryAt = next
		return c.value, nil
	}
	return credentials.Value{}, fmt.Errorf("%w: there are no credentials in %s", store.ErrDenied, strings.Join(tried, ", nor in "))
}

func (c *chain) retrieveFrom(cc credentials.CredContext, source Source) (provider credentials.Provider, value credentials.Value, err error) {
	ctx, cancel := context.WithTimeout(cmp.Or(cc.Context, context.Background()), 5*time.Second) // outside a cloud the metadata address is silent
	defer cancel()
	if cc.Context = ctx; source == profileRole {
		provider, err = c.newProfileRole(&cc, cmp.Or(os.Getenv("AWS_PROFILE"), "default"), 0)
	} else {
		provider = c.newProvider(source)
	}
	if provider != nil {
		value, err = provider.RetrieveWithCredContext(&cc)
	}
	return provider, value, err
}

func (c *chain) newProvider(source Source) credentials.Provider {
	switch source {
	case Environment:
		return &credentials.EnvAWS{}
	case Profile:
		return &credentials.FileAWSCredentials{}
	}
	role := &credentials.IAM{Region: c.region}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" { // for other roles, minio takes the endpoint for a metadata service
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	}
	return role
}
