package configs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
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

var credential = lazy.Regexp(`^(?:iterations=([0-9]*),)?password=(.*)$`)

// alterSCRAM sends what brokers keep instead of a password: nobody can log in with that.
func (t *tool) alterSCRAM(ctx context.Context) error {
	var passwords []admin.SCRAMPassword
	for _, s := range t.add {
		p, err := parsePassword(s)
		if err != nil {
			return err
		}
		passwords = append(passwords, p)
	}
	if err := t.notByController(); err != nil {
		return err
	}
	if err := admin.AlterSCRAM(ctx, t.Client, t.who[0].name, passwords, t.del); err != nil {
		return err
	}
	t.completed(t.who[0])
	return nil
}

func parsePassword(s setting) (admin.SCRAMPassword, error) {
	var none admin.SCRAMPassword
	m := credential().FindStringSubmatch(s.value)
	if m == nil {
		return none, cli.Misusef("Invalid credential property %s: write [password=…] or [iterations=N,password=…]",
			strings.ReplaceAll(s.name, "-", "_"))
	}
	iterations := admin.MinSCRAMIterations
	if m[1] != "" {
		n, err := strconv.Atoi(m[1])
		if err != nil {
			f := cli.NotANumber(m[1], "")
			f.Cause = cli.Misuse(f.Text)
			return none, f
		}
		iterations = n
	}
	switch {
	case iterations < admin.MinSCRAMIterations:
		return none, cli.Misusef("Iterations %d is less than the minimum %d required for %s", iterations, admin.MinSCRAMIterations, s.name)
	case iterations > admin.MaxSCRAMIterations:
		return none, errors.New("Too many iterations")
	case m[2] == "":
		return none, errors.New("Password must not be empty")
	}
	return admin.HashPassword(s.name, m[2], iterations)
}
