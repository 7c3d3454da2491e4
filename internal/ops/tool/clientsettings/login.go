package clientsettings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// addLogin asks for the user's password, and checks it.
func addLogin(ctx context.Context, e *cli.Env, c *client.Client, r Request, s *settings) error {
	mechanisms, err := findMechanisms(ctx, c, r.User)
	if err != nil {
		return err
	}
	s.User = r.User
	s.Password, err = r.ReadPassword(ctx, e)
	if err != nil {
		return err
	}
	s.Mechanism, err = chooseMechanism(ctx, e.ClientID(), *s, mechanisms)
	return err
}

// findMechanisms returns those for which the user has a password, the strongest first.
func findMechanisms(ctx context.Context, c *client.Client, user string) ([]string, error) {
	found, err := admin.ReadPasswords(ctx, c, user)
	if err != nil {
		return nil, fmt.Errorf("looking up user %s: %w", user, err)
	}
	if len(found) == 0 {
		return nil, &cli.Failure{Text: "there is no SCRAM user " + user, Hint: "weir user list shows all", Code: 1}
	}
	mechanisms := found[user].Mechanisms()
	slices.Reverse(mechanisms)
	return mechanisms, nil
}

// chooseMechanism returns the first with which the login works. The listener may lack one, and each
// has its own password.
func chooseMechanism(ctx context.Context, clientID string, s settings, mechanisms []string) (string, error) {
	refusal := cli.Failf("the listener takes none of the mechanisms of %s: %s", s.User, strings.Join(mechanisms, ", "))
	for _, mechanism := range mechanisms {
		s.Mechanism = mechanism
		err := logIn(ctx, clientID, s)
		switch {
		case err == nil:
			return s.Mechanism, nil
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			refusal = cli.Failf("the cluster refuses this password for %s", s.User)
		case !errors.Is(err, kerr.UnsupportedSaslMechanism):
			return "", fmt.Errorf("logging in with nothing but the authority and the password of %s: %w", s.User, err)
		}
	}
	return "", refusal
}

// logIn uses only what the output will have, so it also fails if the listener wants a client certificate.
func logIn(ctx context.Context, clientID string, s settings) error {
	c, err := client.Open(client.Options{Bootstrap: strings.Join(s.Servers, ","), Name: clientID}, s.javaConnection())
	if err != nil {
		return err
	}
	defer c.Close()
	req := client.BrokersRequest()
	_, err = client.SendTo[*kmsg.MetadataResponse](ctx, c, "describeCluster", client.AnyNode, req)
	return err
}
