package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/sync/errgroup"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/manifest"
	"weir/internal/ops/cli"
)

func usesSASL(props client.Properties) bool { return strings.HasPrefix(props.Protocol(), "SASL_") }

// comparePasswords logs in as each existing user with its declared password, and notes the results in the state.
func comparePasswords(ctx context.Context, c *client.Client, spec *manifest.Spec, state *manifest.State) error {
	if !usesSASL(c.Props) {
		return nil
	}
	const parallelLogins = 4
	logins, ctx := errgroup.WithContext(ctx)
	logins.SetLimit(parallelLogins)
	for name, u := range spec.Users {
		if u.Password != "" {
			logins.Go(func() error { return compareCredentials(ctx, c, u, state.Users[name]) })
		}
	}
	return logins.Wait()
}

func compareCredentials(ctx context.Context, c *client.Client, u manifest.User, stored manifest.Credentials) error {
	for mechanism, credential := range stored {
		if len(u.Mechanisms) > 0 && !slices.Contains(u.Mechanisms, mechanism) {
			continue
		}
		err := logIn(ctx, c, u, mechanism)
		switch {
		case err == nil:
			credential.Login = manifest.LoginAccepted
		case client.IsRejection(err) && !isASCII(u.Name): // Apache Kafka rejects such a name with any password
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			credential.Login = manifest.LoginRejected
		case !errors.Is(err, kerr.UnsupportedSaslMechanism):
			return cli.Wrap(fmt.Sprintf("comparing the password of user %q: ", u.Name), err)
		}
		stored[mechanism] = credential
	}
	return nil
}

func isASCII(text string) bool { return utf8.RuneCountInString(text) == len(text) }

func logIn(ctx context.Context, c *client.Client, u manifest.User, mechanism string) error {
	auth := scram.Auth{User: u.Name, Pass: string(u.Password)}
	o := client.Options{Bootstrap: strings.Join(c.Seeds(), ","), Name: "weir-apply", Login: auth.AsSha512Mechanism()}
	if mechanism != o.Login.Name() {
		o.Login = auth.AsSha256Mechanism()
	}
	asUser, err := client.Open(o, c.Props)
	if err != nil {
		return err
	}
	defer asUser.Close()
	_, err = client.SendTo[kmsg.Response](ctx, asUser, "apiVersions", client.AnyNode, client.VersionsRequest())
	return err
}
