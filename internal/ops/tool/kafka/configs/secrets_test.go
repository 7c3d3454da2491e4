package configs

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"weir/internal/ops/cli"
)

func TestErrorsHideSecrets(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Read(make([]byte, 4096))
			_ = c.Close()
		}
	}()
	for _, line := range []string{
		"--user u --add-config SCRAM-SHA-512=[password=SEKRET]",
		"--user u --add-config=SCRAM-SHA-512=[password=SEKRET]",
		"--user u --add-config SCRAM-SHA-512=password=SEKRET",
		"--user u --add-config SCRAM-SHA-512=[pasword=SEKRET]",
		"--user u --add-config SCRAM-SHA-512=[iterations=4096,SEKRET]",
		"--broker 1 --add-config listener.name.a.ssl.key.password=SEKRET",
		"--broker 1 --add-config listener.name.a.ssl.key.password=x SEKRET",
		"--broker 1 --add-config listener.name.a.ssl.key.password=x,SEKRET",
		"--broker 1 --add-config listener.name.a.ssl.keystore.key=SEKRET",
		`--broker 1 --add-config listener.name.a.plain.sasl.jaas.config=M required user_a="SEKRET";`,
	} {
		args := strings.Fields("--bootstrap-server " + l.Addr().String() + " --alter " + line)
		err := run(t.Context(), &cli.Env{Stdout: io.Discard, Stderr: io.Discard}, args)
		text := fmt.Sprint(err)
		if f, ok := errors.AsType[*cli.Failure](err); ok {
			text += f.Hint
		}
		if err == nil || strings.Contains(text, "SEKRET") {
			t.Errorf("%s: %s", line, text)
		}
	}
}
