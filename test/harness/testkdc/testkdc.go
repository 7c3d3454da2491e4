// Package testkdc runs an MIT Kerberos KDC for a test, from Debian's packages krb5-kdc, krb5-admin-server and krb5-user.
// It listens on loopback and uses only its own files, with DNS lookups off.
package testkdc

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

// Realm is the KDC's realm, and the default realm of its krb5.conf.
const Realm = "WEIR.TEST"

const clientConfig = `[libdefaults]
default_realm = WEIR.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
WEIR.TEST = {
  kdc = %s
}
`

const serverConfig = `[kdcdefaults]
kdc_listen = %[1]s
kdc_tcp_listen = %[1]s
[realms]
WEIR.TEST = {
  database_name = %[2]s/principals
  key_stash_file = %[2]s/stash
  max_renewable_life = 1d
  supported_enctypes = aes256-cts:normal aes128-cts:normal aes256-sha2:normal aes128-sha2:normal
}
[logging]
default = FILE:%[2]s/kdc.log
`

// KDC is a running KDC. It stops when the test ends.
type KDC struct {
	// Config is the path of its krb5.conf.
	Config string
	// Cache is the path of the ticket cache that Kinit writes and Env names.
	Cache string
	dir   string
}

// Start creates the realm and starts its KDC.
func Start(t testing.TB) *KDC {
	t.Helper()
	testnode.NeedsInterop(t)
	dir := t.TempDir()
	k := &KDC{Config: filepath.Join(dir, "krb5.conf"), Cache: filepath.Join(dir, "cache"), dir: dir}
	address := fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))
	for name, text := range map[string]string{
		"krb5.conf": fmt.Sprintf(clientConfig, address),
		"kdc.conf":  fmt.Sprintf(serverConfig, address, dir),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	k.run(t, "kdb5_util", "create", "-s", "-r", Realm, "-P", "master-password")
	server := k.command(t, "krb5kdc", "-n")
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // also ends with a test that times out
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Process.Kill(); err != nil {
			t.Error(err)
		}
		_ = server.Wait() // reports the kill
	})
	testnode.Until(t, testnode.Patience, "the KDC listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return k
}

// Env returns the variables that make MIT's library, and so kinit and kcat, use only this KDC and its ticket cache.
func (k *KDC) Env() []string {
	return []string{"KRB5_CONFIG=" + k.Config, "KRB5CCNAME=FILE:" + k.Cache, "KRB5_KDC_PROFILE=" + filepath.Join(k.dir, "kdc.conf")}
}

// KafkaOpts returns the value of KAFKA_OPTS that makes Weir and Java use only this KDC.
func (k *KDC) KafkaOpts() string { return "-Djava.security.krb5.conf=" + k.Config }

// Add creates a principal such as alice or kafka/localhost, and returns the path of its keytab.
// Options are those of kadmin's addprinc.
func (k *KDC) Add(t testing.TB, principal string, options ...string) (keytab string) {
	t.Helper()
	k.Admin(t, append(append([]string{"addprinc", "-randkey"}, options...), principal)...)
	keytab = filepath.Join(k.dir, strings.ReplaceAll(principal, "/", "_")+".keytab")
	k.Admin(t, "ktadd", "-k", keytab, "-norandkey", principal)
	return keytab
}

// Admin runs one command of kadmin.
func (k *KDC) Admin(t testing.TB, args ...string) {
	t.Helper()
	k.run(t, "kadmin.local", args...)
}

// Kinit logs a principal in to Cache. Options are those of kinit.
func (k *KDC) Kinit(t testing.TB, principal, keytab string, options ...string) {
	t.Helper()
	k.run(t, "kinit", append(options, "-k", "-t", keytab, principal)...)
}

// JAAS returns the value of sasl.jaas.config for a login with a keytab.
func JAAS(principal, keytab string) string {
	return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="%s" principal="%s@%s";`,
		keytab, principal, Realm)
}

func (k *KDC) command(t testing.TB, name string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		if path, err = exec.LookPath("/usr/sbin/" + name); err != nil {
			t.Fatalf("%s is missing: apt-get install krb5-kdc krb5-admin-server krb5-user", name)
		}
	}
	c := exec.Command(path, args...)
	c.Env = append(os.Environ(), k.Env()...)
	return c
}

func (k *KDC) run(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := k.command(t, name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}
