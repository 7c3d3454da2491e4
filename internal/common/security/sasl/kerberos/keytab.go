package kerberos

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/types"
)

const maxKeytabBytes = 16 << 20

// identity is a Kerberos principal.
type identity struct {
	name  types.PrincipalName
	realm string
}

func parseIdentity(text, defaultRealm string) (identity, error) {
	name, realm, ok := strings.Cut(text, "@")
	if !ok {
		realm = defaultRealm
	}
	if realm == "" {
		return identity{}, fmt.Errorf("principal %q has no realm, and krb5.conf has no default_realm", text)
	}
	return identity{types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, name), realm}, nil
}

func (i identity) String() string { return i.name.PrincipalNameString() + "@" + i.realm }

func (i identity) equal(other identity) bool {
	return i.realm == other.realm && slices.Equal(i.name.NameString, other.name.NameString)
}

// keytabFile is the keys of one principal. The file is read at each use, so that keys can be rotated without a restart.
type keytabFile struct {
	path      string
	owner     identity
	permitted []int32
}

func (o Options) checkKeytabOptions() error {
	if !o.enabled("useKeyTab") || o.Module["keyTab"] == "" || o.Module["principal"] == "" {
		return errors.New(`Krb5LoginModule needs useKeyTab=true, keyTab="FILE" and principal="NAME"`)
	}
	return nil
}

func newKeytabFile(o Options, conf *config.Config) (*keytabFile, error) {
	owner, err := parseIdentity(o.Module["principal"], conf.LibDefaults.DefaultRealm)
	if err != nil {
		return nil, err
	}
	f := &keytabFile{path: filePath(o.Module["keyTab"]), owner: owner, permitted: conf.LibDefaults.PermittedEnctypeIDs}
	_, err = f.read()
	return f, err
}

func filePath(name string) string {
	return strings.TrimPrefix(strings.TrimPrefix(name, "FILE:"), "file:")
}

// read returns the owner's keys of permitted types.
func (f *keytabFile) read() (*keytab.Keytab, error) {
	// A dynamic config can name the file, and a pipe or a device would block the node or fill its memory.
	if info, err := os.Stat(f.path); err == nil && (!info.Mode().IsRegular() || info.Size() > maxKeytabBytes) {
		return nil, fmt.Errorf("keyTab: %s is not a regular file of at most %d bytes", f.path, maxKeytabBytes)
	}
	data, err := os.ReadFile(f.path)
	if err != nil {
		return nil, fmt.Errorf("keyTab: %w", err)
	}
	all, usable := keytab.New(), keytab.New()
	if guard(func() error { return all.Unmarshal(data) }) != nil { // gokrb5's error quotes the keys
		return nil, fmt.Errorf("keyTab: %s is damaged or not a keytab", f.path)
	}
	for _, e := range all.Entries {
		owner := identity{types.PrincipalName{NameString: e.Principal.Components}, e.Principal.Realm}
		if owner.equal(f.owner) && slices.Contains(f.permitted, e.Key.KeyType) {
			usable.Entries = append(usable.Entries, e)
		}
	}
	if len(usable.Entries) == 0 {
		return nil, fmt.Errorf("keyTab: %s has no permitted AES key of %s; list its keys with klist -ke", f.path, f.owner)
	}
	return usable, nil
}
