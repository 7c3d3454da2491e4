package dumplog

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/cli"
)

func dumpValue(t *testing.T, name string, value []byte, flag string) string {
	t.Helper()
	b, path := batch.NewBuilder(batch.NewOptions()), filepath.Join(t.TempDir(), name)
	b.Append(1, nil, value, nil)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, b.Build(), 0o600)); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := cli.Main(t.Context(), &cli.Env{Stdout: &out, Stderr: &out}, Command(), []string{"--files", path, flag}); code != 0 {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	return out.String()
}

func TestNoDecoderPrintsCredentials(t *testing.T) {
	marker := []byte("MARKER")
	setting := func(key string) []byte {
		return records.AppendMetadata(nil, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, new(string(marker))))
	}
	scram := &records.UserScramCredentialRecord{Name: "jo", Salt: marker, StoredKey: marker, ServerKey: marker}
	damaged := append(setting("ssl.key.password"), 7)
	for _, c := range []struct {
		file  string
		value []byte
		shown bool
	}{
		{"copy/0.log", setting("weir.mirror.source.east"), false},
		{"copy/0.log", setting("listener.name.a.plain.sasl.jaas.config"), false},
		{"copy/0.log", setting("listener.name.a.ssl.keystore.key"), false},
		{"copy/0.log", setting("plugin.login"), false},
		{"copy/0.log", records.AppendMetadata(nil, records.Versioned{Record: scram}), false},
		{"copy/0.log", setting("compression.type"), true},
		{"copy/0.log", setting("weir.mirror.link.east"), true},
		{"__cluster_metadata-0/0.log", damaged, false},
		{"bootstrap.checkpoint", damaged, false},
	} {
		for _, flag := range []string{"--print-data-log", "--cluster-metadata-decoder", "--value-decoder-class=" + decoders + "DefaultDecoder"} {
			out := dumpValue(t, c.file, c.value, flag)
			shown := strings.Contains(out, string(marker)) || strings.Contains(out, hex.EncodeToString(marker)) ||
				strings.Contains(out, base64.StdEncoding.EncodeToString(marker))
			if shown != c.shown {
				t.Errorf("%q with %s: %s", c.value, flag, out)
			}
		}
	}
	if out := dumpValue(t, "orders-0/0.log", damaged, "--print-data-log"); !strings.Contains(out, string(marker)) {
		t.Errorf("a topic's record that only resembles metadata is hidden: %s", out)
	}
}
