// Package clientsettings is weir user settings: it writes what a client library needs to log in as a SCRAM user.
package clientsettings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/schemas"
	"weir/internal/cli"
)

// Request says whose settings are wanted, and in which form.
type Request struct {
	User         string
	Library      Library
	File         string // "" for standard output
	ReadPassword func(context.Context, *cli.Env) (string, error)
}

// login is all that the output may hold. Nothing else of the profile can get into it.
type login struct {
	servers        []string
	protocol       string
	authority      string // PEM; "" without TLS, or if the system's authorities apply
	mechanism      string
	user, password string
	registry       []string // URLs
}

func (l login) usesTLS() bool { return l.protocol == "SASL_SSL" }

// Run checks the user's password by a login, and writes the settings.
func Run(ctx context.Context, e *cli.Env, o client.Options, r Request) error {
	c, err := client.Connect(o)
	if err != nil {
		return err
	}
	defer c.Close()
	l, err := readProfile(c)
	if err != nil {
		return err
	}
	authorityFile, err := r.planFiles(l)
	if err != nil {
		return err
	}
	mechanisms, err := findMechanisms(ctx, c, r.User)
	if err != nil {
		return err
	}
	l.user = r.User
	l.password, err = r.ReadPassword(ctx, e)
	if err != nil {
		return err
	}
	l.mechanism, err = chooseMechanism(ctx, o.Name, l, mechanisms)
	if err != nil {
		return err
	}
	l.registry, err = findRegistry(ctx, e, c, l)
	if err != nil {
		return err
	}
	text, err := l.format(r.Library, authorityFile)
	if err != nil {
		return err
	}
	if r.File == "" {
		_, err := io.WriteString(e.Stdout, text)
		return err
	}
	if authorityFile != "" {
		if err := createFile(authorityFile, l.authority); err != nil {
			return err
		}
		e.Printf("Wrote %s, the cluster's certificate authority.\n", authorityFile)
	}
	if err := createFile(r.File, text); err != nil {
		return err
	}
	e.Printf("Wrote %s. It holds the password of %s, and only you can read it.\n", r.File, r.User)
	return nil
}

func readProfile(c *client.Client) (l login, err error) {
	l.servers, l.protocol = c.Seeds(), c.Props.Protocol()
	if !strings.HasPrefix(l.protocol, "SASL_") {
		return l, &cli.Failure{
			Text: "this connection uses " + l.protocol + ", where nobody logs in with a password", Code: 1,
			Hint: "give the --profile or --command-config of a listener with SASL_SSL",
		}
	}
	if l.usesTLS() {
		l.authority, err = c.Props.Authorities()
	}
	return l, err
}

// planFiles returns the name of the authority's own file, if it needs one. It fails before a password is typed in vain.
func (r Request) planFiles(l login) (authorityFile string, err error) {
	if r.Library == Librdkafka && l.authority != "" {
		if r.File == "" {
			return "", cli.Misusef("add --file, because librdkafka's file cannot hold the certificate authority, " +
				"which is written beside it")
		}
		authorityFile = r.File + ".ca.pem"
	}
	for _, name := range []string{r.File, authorityFile} {
		if name == "" {
			continue
		}
		if _, err := os.Lstat(name); err == nil {
			return "", cli.Failf("%s exists already; remove it, or give another --file", name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return authorityFile, nil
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
func chooseMechanism(ctx context.Context, clientID string, l login, mechanisms []string) (string, error) {
	refusal := cli.Failf("the listener takes none of the mechanisms of %s: %s", l.user, strings.Join(mechanisms, ", "))
	for _, mechanism := range mechanisms {
		l.mechanism = mechanism
		err := logIn(ctx, clientID, l)
		switch {
		case err == nil:
			return l.mechanism, nil
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			refusal = cli.Failf("the cluster refuses this password for %s", l.user)
		case !errors.Is(err, kerr.UnsupportedSaslMechanism):
			return "", fmt.Errorf("logging in with nothing but the authority and the password of %s: %w", l.user, err)
		}
	}
	return "", refusal
}

// logIn uses only what the output will have, so it also fails if the listener wants a client certificate.
func logIn(ctx context.Context, clientID string, l login) error {
	c, err := client.Open(client.Options{Bootstrap: strings.Join(l.servers, ","), Name: clientID}, l.javaSettings())
	if err != nil {
		return err
	}
	defer c.Close()
	req := client.BrokersRequest()
	_, err = client.SendTo[*kmsg.MetadataResponse](ctx, c, "describeCluster", client.AnyNode, req)
	return err
}

// findRegistry returns no URL if the user cannot safely log in at one, and then says why.
func findRegistry(ctx context.Context, e *cli.Env, c *client.Client, l login) ([]string, error) {
	var hosts []string
	for _, server := range l.servers {
		host, _, err := net.SplitHostPort(server)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, host)
	}
	urls, err := schemas.FindForLogin(ctx, c, hosts, l.mechanism)
	if err == nil && strings.Contains(l.user, ":") {
		e.Errorf("Warning: the schema registry is left out: HTTP has no login for a name with a colon.")
		return nil, nil
	}
	switch {
	case errors.Is(err, schemas.ErrNotForLogins), errors.Is(err, schemas.ErrOutOfReach),
		errors.Is(err, schemas.ErrUndisclosed):
		e.Errorf("Warning: the schema registry is left out: %v.", err)
		return nil, nil
	case errors.Is(err, schemas.ErrNoRegistry):
		return nil, nil
	}
	return urls, err
}

func createFile(name, text string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}
