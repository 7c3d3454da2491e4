package registry

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/config"
	"weir/test/harness/testnode"
)

func TestEnforcedSchemasAreEnforced(t *testing.T) {
	t.Parallel()
	const full = config.KeyValidationLevel + "=full"
	n := start(t, testnode.New(t, testnode.Options{}))
	replicas := [][]int32{{n.ID}}
	add := func(subject, pattern string) (int, error) {
		s := sr.Schema{Type: sr.TypeJSON, Schema: `{"title":"Code","pattern":"` + pattern + `"}`}
		return n.Registry(t).RegisterSchema(t.Context(), subject, s, -1, -1)
	}
	weir := func(t *testing.T, input, line string) string {
		out := testnode.Weir(t, input, append(strings.Fields(line), "-b", n.Addr)...)
		if out.Code != 0 {
			return "failed: " + strings.Join(strings.Fields(out.Stdout+out.Stderr), " ")
		}
		return out.Stdout
	}
	save := func(t *testing.T, name, text string) string {
		path := filepath.Join(t.TempDir(), name)
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	wantText := func(t *testing.T, got, want string) {
		t.Helper()
		if !strings.Contains(got, want) || strings.HasPrefix(got, "failed") && want == "" {
			t.Fatalf("got %q, want %q", got, want)
		}
	}

	t.Run("a schema that cannot be checked", func(t *testing.T) {
		const foreign = `^\\h+$`
		for _, subject := range []string{"codes-value", "codes-Code"} {
			_, err := add(subject, foreign)
			must(t, err)
		}
		byType := config.KeyValueStrategy + "=" + string(config.TopicRecordName)
		for _, settings := range [][]string{{full}, {full, byType}} {
			if err := createRequiring(t, n, "codes", replicas, settings...); !errors.Is(err, kerr.InvalidConfig) {
				t.Fatalf("%v: got %v", settings, err)
			}
		}
		must(t, createRequiring(t, n, "codes", replicas))
		wantText(t, weir(t, "", "topic set codes --yes "+full), "version 1 of subject codes-value cannot be checked")
		wantText(t, weir(t, "", "schema delete codes-value --yes"), "")
		wantText(t, weir(t, "", "topic set codes --yes "+full), "")
		_, err := add("codes-value", foreign)
		wantError(t, err, 42201, "could not check")

		id, err := add("codes-value", "^(?!test)[a-z]+$")
		must(t, err)
		prefix := string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))
		w := newWriter(t, n, "codes")
		w.want(nil, []byte(prefix+`"abc"`))
		w.want(kerr.InvalidRecord, []byte(prefix+`"tester"`))
		wantText(t, weir(t, `"abc"`, "produce codes --encode"), "")
	})

	t.Run("replaced settings", func(t *testing.T) {
		must(t, createRequiring(t, n, "kept", replicas, "segment.ms=600000"))
		replace := func(key, value string) {
			settings := []kadm.AlterConfig{{Name: key, Value: &value}}
			res, err := n.Admin(t).AlterTopicConfigsState(t.Context(), settings, "kept")
			must(t, err)
			must(t, res[0].Err)
		}
		replace("retention.ms", "1209600000")
		shown := weir(t, "", "topic describe kept")
		if !strings.Contains(shown, config.KeyRequireValueSchema) || strings.Contains(shown, "segment.ms") {
			t.Fatal(shown)
		}
		w := newWriter(t, n, "kept")
		w.want(kerr.InvalidRecord, []byte(plainJSON))
		replace(config.KeyRequireValueSchema, "false")
		testnode.Until(t, testnode.Patience, "the end of the requirement", func() error {
			return kerr.ErrorForCode(w.send([]byte(plainJSON)).ErrorCode)
		})
	})

	t.Run("replaced settings keep only a sync that is on", func(t *testing.T) {
		for _, value := range []string{"true", "false"} {
			name, admin := "sync-"+value, n.Admin(t)
			must(t, createRequiring(t, n, name, replicas, config.KeySync+"="+value))
			settings := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1209600000")}}
			res, err := admin.AlterTopicConfigsState(t.Context(), settings, name)
			must(t, err)
			must(t, res[0].Err)
			shown := weir(t, "", "topic describe "+name)
			if strings.Contains(shown, config.KeySync) != (value == "true") {
				t.Error(shown)
			}
		}
	})

	t.Run("a request's body", func(t *testing.T) {
		body := save(t, "body.json", `{"schemaType":"JSON","schema":"{\"required\":[\"id\"]}"}`)
		wantText(t, weir(t, "", "schema register wrapped-value "+body), "")
		wantText(t, weir(t, "", "topic create wrapped"), "")
		wantText(t, weir(t, "{}", "produce wrapped --encode"), "missing property 'id'")
	})

	t.Run("an edit", func(t *testing.T) {
		file := save(t, "a.avsc", `{"type":"record","name":"O","fields":[`+
			`{"name":"item","type":"string"},{"name":"n","type":["int","long"]}]}`)
		wantText(t, weir(t, "", "schema register edited-value "+file), "")
		wantText(t, weir(t, "", "topic create edited"), "")
		wantText(t, weir(t, `{"item":"tea","n":{"long":5}}`, "produce edited --encode"), "")
		line := strings.Replace(weir(t, "", "consume edited -o json"), "tea", "ice", 1)
		wantText(t, weir(t, line, "produce edited --json --encode"), "")
		wantText(t, weir(t, "", "consume edited --value-format hex"), "696365020a")
	})
}
