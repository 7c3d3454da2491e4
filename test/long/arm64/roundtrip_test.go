package arm64

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// buildEmulated returns a script that runs the arm64 build.
func buildEmulated(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("qemu-aarch64"); err != nil {
		t.Fatalf("install qemu-user: %v", err)
	}
	script := filepath.Join(t.TempDir(), "weir")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", script+".arm64", "weir/cmd/weir")
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	err = os.WriteFile(script, []byte("#!/bin/sh\n"+`exec qemu-aarch64 -0 weir "$0.arm64" "$@"`), 0o755)
	if err != nil {
		t.Fatal(err)
	}
	return script
}

func runTool(t *testing.T, binary string, node *testnode.Node, input string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, append(args, "--bootstrap-server", node.Addr)...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return string(out)
}

// Checksums and codecs have their own assembly code on arm64, so the native build must read what it wrote.
func TestRoundTrip(t *testing.T) {
	if !testnode.Interop() {
		t.Skip("compiles Weir again, and needs qemu-user: make test-arm64")
	}
	emulated := buildEmulated(t)
	node := testnode.New(t, testnode.Options{Binary: emulated})
	node.Start(t)
	runTool(t, emulated, node, "", "topics", "--create", "--topic", "orders", "--partitions", "1")

	var written string
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		var lines strings.Builder
		for i := range 1000 {
			fmt.Fprintln(&lines, "record", i, "with codec", codec)
		}
		runTool(t, emulated, node, lines.String(),
			"console-producer", "--topic", "orders", "--compression-codec", codec)
		written += lines.String()
	}

	for i, binary := range []string{emulated, testnode.Binary(t)} {
		node.Kill(t)
		node.SetBinary(binary)
		node.Start(t)
		read := runTool(t, binary, node, "", "consume", "orders", "--group", fmt.Sprint("readers", i))
		if read != written {
			t.Errorf("%s read %d bytes that differ from the %d written", binary, len(read), len(written))
		}
	}
}
