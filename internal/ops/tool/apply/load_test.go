package apply

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestLoadFolder(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"users.YML":      {Data: []byte("users: {a: {password: {file: a.txt}}, b-1: {}, c: {}}")},
		"a.txt":          {Data: []byte("\ufefftwo words \r\n")},
		"._users.yml":    {Data: []byte("\x00")},
		"users.yml~":     {Data: []byte("users: {old: {}}")},
		"staging/u.yaml": {Data: []byte("users: {other: {}}")},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("WEIR_PASSWORD_B_1", "second\n")
	spec, err := Load([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(spec.Users) != 3 || len(spec.Warnings) != 1 {
		t.Errorf("users %v, warnings %q", spec.Users, spec.Warnings)
	}
	for user, want := range map[string]string{"a": "two words ", "b-1": "second", "c": ""} {
		if got := string(spec.Users[user].Password); got != want {
			t.Errorf("%s has %q, want %q", user, got, want)
		}
	}
}

func TestKustomizationIsRefused(t *testing.T) {
	const topics = "topics: {t: {}}"
	for _, name := range kustomizationNames {
		t.Chdir(t.TempDir())
		file := &fstest.MapFile{Data: []byte(topics)}
		err := os.CopyFS("a b", fstest.MapFS{name: {}, "t.yaml": file, "sub/t.yaml": file})
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"a b", "a b/" + name, "a b/t.yaml"} {
			_, err := Load([]string{path}, nil)
			if !strings.HasSuffix(fmt.Sprint(err), "kubectl kustomize 'a b' | weir apply -") {
				t.Errorf("%s with %s: %v", path, name, err)
			}
		}
		t.Chdir("a b")
		for _, path := range []string{"-", "sub"} {
			if _, err := Load([]string{path}, strings.NewReader(topics)); err != nil {
				t.Errorf("%s with %s: %v", path, name, err)
			}
		}
	}
}

func TestPasswordErrors(t *testing.T) {
	t.Setenv("WEIR_PASSWORD_A_B", "hunter2")
	t.Setenv("WEIR_PASSWORD_C", "")
	t.Setenv("WEIR_PASSWORD_F", "hunter2\nmore")
	for users, want := range map[string]string{
		"{a-b: {}, a.b: {}}":               "would share WEIR_PASSWORD_A_B",
		"{e: {password: {file: hunter2}}}": "cannot be read",
		"{f: {}}":                          "one line",
		"{c: {}}":                          "WEIR_PASSWORD_C is empty",
		"{d: {password: {env: hunter2}}}":  "the name of a variable",
	} {
		_, err := LoadText("f", []byte("users: "+users))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s gives %s", users, got)
		}
	}
}

func TestEndlessInputIsRefused(t *testing.T) {
	_, err := Load([]string{"-"}, rand.NewChaCha8([32]byte{}))
	if !strings.Contains(fmt.Sprint(err), "larger than") {
		t.Error(err)
	}
}

func TestSandboxTakesTheFilesOfProduction(t *testing.T) {
	t.Setenv("WEIR_PASSWORD_B", "other")
	t.Setenv("C", "declared")
	const text = `
topics: {t: {replicas: 3, config: {remote.storage.enable: true}}, __consumer_offsets: {}}
users: {a: {password: {file: /missing}}, b: {password: {env: MISSING}}, c: {password: {env: C}}, d: {}}`
	for _, isTiered := range []bool{false, true} {
		spec, err := Sandbox{Nodes: 2, IsTiered: isTiered}.Load([]string{"-"}, strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		topic := spec.Topics["t"]
		if len(spec.Topics) != 1 || topic.Replicas != 2 || (len(topic.Config) == 1) != isTiered {
			t.Errorf("with tiering=%t: %+v", isTiered, spec.Topics)
		}
		if !strings.Contains(strings.Join(spec.Warnings, "\n"), "no such file") {
			t.Errorf("no warning names the cause: %q", spec.Warnings)
		}
		for user, want := range map[string]string{"a": "a", "b": "other", "c": "declared", "d": "d"} {
			if got := string(spec.Users[user].Password); got != want || len(spec.Warnings) != 2 {
				t.Errorf("%s has %q, want %q; warnings %q", user, got, want, spec.Warnings)
			}
		}
	}
}
