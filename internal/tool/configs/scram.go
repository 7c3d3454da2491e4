package configs

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/security/sasl/scram"
)

// Iterations of SCRAM: what RFC 5802 demands, and what brokers allow.
const (
	fewestIterations = 4096
	mostIterations   = 16384
)

// describeSCRAM tells which passwords users have: the mechanisms, never the passwords.
func (t *tool) describeSCRAM(ctx context.Context) error {
	var names []string
	if t.who[0].named {
		names = append(names, t.who[0].name)
	}
	users, err := admin.SCRAMUsers(ctx, t.Client, names...)
	if err != nil {
		return err
	}
	slices.SortFunc(users, func(a, b admin.SCRAMUser) int { return strings.Compare(a.Name, b.Name) })
	for _, u := range users {
		var values []string
		for _, c := range u.Credentials {
			values = append(values, fmt.Sprintf("%s=iterations=%d", c.Mechanism, c.Iterations))
			t.table.Add("user-principal '"+u.Name+"'", c.Mechanism, fmt.Sprintf("iterations=%d", c.Iterations), "SCRAM", true)
		}
		if t.Output == "" {
			t.Printf("SCRAM credential configs for user-principal '%s' are %s\n", u.Name, strings.Join(values, ", "))
		}
	}
	return nil
}

var credential = regexp.MustCompile(`^(?:iterations=([0-9]*),)?password=(.*)$`)

// alterSCRAM sends what brokers keep instead of a password: nobody can log in with that.
func (t *tool) alterSCRAM(ctx context.Context) error {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, s := range t.add {
		u, err := upsertion(t.who[0].name, s)
		if err != nil {
			return err
		}
		req.Upsertions = append(req.Upsertions, u)
	}
	for _, name := range t.del {
		d := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
		d.Name, d.Mechanism = t.who[0].name, int8(slices.Index(admin.SCRAMMechanisms, name)+1)
		req.Deletions = append(req.Deletions, d)
	}
	if err := t.notByController(); err != nil {
		return err
	}
	resp, err := client.Ask[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, t.Client, "alterUserScramCredentials", req)
	if err != nil {
		return err
	}
	for _, r := range resp.Results {
		if err := client.Refused(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	t.completed(t.who[0])
	return nil
}

func upsertion(user string, s setting) (kmsg.AlterUserSCRAMCredentialsRequestUpsertion, error) {
	u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	m := credential.FindStringSubmatch(s.value)
	if m == nil {
		return u, cli.Misusef("Invalid credential property %s: write [password=…] or [iterations=N,password=…]",
			strings.ReplaceAll(s.name, "-", "_"))
	}
	iterations := fewestIterations
	if m[1] != "" {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			return u, cli.Misusef("For input string: %q", m[1])
		}
		iterations = n
	}
	switch {
	case iterations < fewestIterations:
		return u, cli.Misusef("Iterations %d is less than the minimum %d required for %s", iterations, fewestIterations, s.name)
	case iterations > mostIterations:
		return u, errors.New("Too many iterations") //nolint:staticcheck // Apache Kafka's words
	case m[2] == "":
		return u, errors.New("Password must not be empty") //nolint:staticcheck // Apache Kafka's words
	}
	algorithm, size := func() hash.Hash { return sha256.New() }, sha256.Size
	if s.name == admin.SCRAMMechanisms[1] {
		algorithm, size = func() hash.Hash { return sha512.New() }, sha512.Size
	}
	u.Name, u.Mechanism, u.Iterations = user, int8(slices.Index(admin.SCRAMMechanisms, s.name)+1), int32(iterations)
	var err error
	if u.Salt, err = scram.NewSalt(rand.Reader); err != nil {
		return u, err
	}
	u.SaltedPassword, err = pbkdf2.Key(algorithm, m[2], u.Salt, iterations, size)
	return u, err
}
