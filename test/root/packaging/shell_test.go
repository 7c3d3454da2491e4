package packaging

import (
	"errors"
	"fmt"
	"os/exec"
	"testing"
)

// Each script must give the same output and exit code in the image as with this machine's Bash and GNU tools.
func TestImageCommandsMatchGNU(t *testing.T) {
	needsSandbox(t)
	c := newContainers(t, "kafka")[0]
	const prelude = `cd "$0"; printf 'orders\norders.dlq\nOrders-2\na+b (c) $d\n\nkey=one two\nlast' > f; `
	result := func(h host, dir, script string) string {
		out, err := h.command("bash", "-c", prelude+script, dir).Output()
		code := 0
		if exit := new(exec.ExitError); errors.As(err, &exit) {
			code = exit.ExitCode()
		} else {
			check(t, err)
		}
		return fmt.Sprintf("%q, exit code %d", out, code)
	}
	for _, script := range []string{
		`cat f | grep -q orders`, `grep -q missing f`, `grep x missing`, `grep -x orders f`, `grep -iw orders f`, `grep -vc '^$' f`,
		`grep -F s.d f`, `grep 'a+b (c) $d' f`, `grep '^last\|\(dlq\)$' f`, `grep -E '^(last|key)' f`, `grep -e last -e key f`,
		`grep -o '[[:digit:]]\+' f`, `grep '[]\(]' f`, `grep '\<one\>' f`, `grep '*' f`,
		`sed '/orders/d' f`, `sed -i '/^key/d' f; cat f`, `sed -e 's/r/[&]/' -e 's|e|/$|g' f`, `sed -E 's/(.*)=(.*)/\2\n\1/' f`,
		`echo a/b | sed 's/\//\&/'`, `echo 'a|b' | sed -E 's|a\|b|x|'`,
		`head -2 f`, `head -n 9 f`, `tail -1 f`, `tail -n +6 f`, `wc -l < f`, `cut -d' ' -f2 f`, `cut -d . -f 3 f`,
		`echo $(seq 3) $(seq 2 4) $(seq 5 -2 1) $(seq 0)`,
		`timeout 0.1 sleep infinity`, `timeout 0.1s bash -c 'until false; do sleep 1; done'`, `timeout 1m sh -c 'exit 3'`, `timeout 9 missing`,
		`env A=b sh -c 'echo $A'`, `env false`,
		`export A=1 B=2; C=3; unset B; f() { local A=4; D=5 sh -c 'echo $A $B $C $D'; }; f; sh -c 'echo $A $D'`,
		`mkdir -p a/b; touch a/b/c; cp f a/b/d; mv a/b/c a/b/e; ls a/b; rm -rf a; test -e a`,
		`echo 'echo no first line' > s; chmod +x s; ./s`,
		`set -euo pipefail; false | true; exit 0`, `missing`,
	} {
		if got, want := result(c.with(), "/tmp", script), result(host{"env", "LC_ALL=C"}, newDir(t), script); got != want {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
}

func TestImageCommandsRefuseWhatTheyLack(t *testing.T) {
	needsSandbox(t)
	h := newContainers(t, "kafka")[0].with()
	for script, want := range map[string]string{
		"sh -euo pipefail -c 'false | true; exit 0'": "exit status 1",
		"sh -c":                                "-c needs a command",
		"sleep soon":                           "is not a duration",
		"nc -l 9092":                           "only: nc",
		"grep -P a /etc/passwd":                "only: grep",
		`grep '\(a\)\1' /etc/passwd`:           "invalid escape",
		"sed 1d /etc/passwd":                   "unsupported command",
		"sed 's/a/b/;s/c/d/' /etc/passwd":      "unsupported command",
		"sed -i.bak /a/d /etc/passwd":          "only: sed",
		"cat -n /etc/passwd":                   "not defined: -n",
		"tail -f /etc/passwd":                  "only: tail",
		"timeout -s KILL 1 true":               "only: timeout",
		"cub sr-ready registry 8081":           "only: cub",
		"cub kafka-ready -b localhost:1 1 0.1": "not ready in time",
		"cub zk-ready localhost:1 0.1":         "not ready in time",
		"echo > /dev/tcp/localhost/1":          "connection refused",
		"exec 3<>/dev/tcp/localhost/1":         "connection refused",
		"exec 3>/tmp/file":                     "unsupported redirect",
		"echo 'kafka-storage format -t a --add-scram b -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/ensure; " +
			"/etc/confluent/docker/run": "--add-scram needs a properties file",
	} {
		_, err := h.try("sh", "-c", script)
		wantText(t, fmt.Sprint(err), want)
	}
}
