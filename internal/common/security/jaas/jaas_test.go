package jaas

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestValues(t *testing.T) {
	for written, want := range map[string]string{
		`bare-1_$.x`: "bare-1_$.x", `12345`: "12345", `""`: "", `'a "b";'`: `a "b";`, `"a\"b\\"`: `a"b\`, `"\t\101\0\q"`: "\tA\x00q",
		`"\351\477"`: "é'7", `"pässwörd"`: "pässwörd", `"a//b/*c"`: "a//b/*c", `"${user.home}"`: "${user.home}", `word/* c */`: "word",
	} {
		modules, err := Parse("a.Module REQUIRED\n password = " + written + " other=1;")
		want := []Module{{Class: "a.Module", Line: 1, Options: map[string]string{"password": want, "other": "1"}}}
		if diff := cmp.Diff(want, modules); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", written, err, diff)
		}
	}
}

const sampleFile = "\ufeff// comment\r\nKafkaServer {\r\n /* two\r\n lines */ a.First required\r\n" +
	` keyTab="${dir}${/}k" kept="${{x}} ${open";` + "\r\n b.Second optional;\r\n};\r\n" + `"in.KafkaServer"{c.Third sufficient;};`

func TestFile(t *testing.T) {
	got, err := ParseFile(sampleFile, map[string]string{"dir": "/${etc}"})
	want := map[string][]Module{
		"KafkaServer": {
			{Class: "a.First", Line: 4, Options: map[string]string{"keyTab": "/${etc}/k", "kept": "${{x}} ${open"}},
			{Class: "b.Second", Line: 6, Options: map[string]string{}},
		},
		"in.KafkaServer": {{Class: "c.Third", Line: 8, Options: map[string]string{}}},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

func TestErrorsGiveLineAndCauseWithoutSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"S {\nM required p=\"hunter2;\n};":      "line 2: a quote is not closed",
		"S {\nM required\np=my hunter2;\n};":    "line 3: expected '='",
		"S {\nM required p=hunter2\n};":         "line 3: expected an option, or ';'",
		"S {\nM hunter2;\n};":                   "line 2: expected a control flag",
		"S {\nM required hunter2=;\n};":         "line 2: expected a value",
		"S {\nM required p=\"${hunter2}\";\n};": "line 2: a value refers to a ${property}",
		"S { M required; }":                     "line 1: expected ';' after '}', but the text ends",
		"S { M required; };\nS { };":            "line 2: an earlier section",
		"S {\nM required p=“hunter2”;\n};":      "line 2: a value is in typographic quotes",
		"S {\nM\u00a0required p=hunter2;\n};":   "line 2: there is a no-break space",
		"\n/* hunter2":                          "line 2: a comment is not closed",
		"M required p=hunter2;":                 "line 1: expected '{'",
	} {
		if _, err := ParseFile(text, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := Parse(" // nothing"); err == nil {
		t.Error("a value without a module was accepted")
	}
}

func TestSystemProperties(t *testing.T) {
	got := SystemProperties(" -Xmx1g -Da=1\t-Db==x=y -Dflag -Da=2 -javaagent:j.jar=-Dc=3")
	if diff := cmp.Diff(map[string]string{"a": "2", "b": "=x=y", "flag": ""}, got); diff != "" {
		t.Error(diff)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sampleFile)
	f.Add(`M required a="\101\n" b='c';`)
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ParseFile(text, map[string]string{"dir": "x"}); err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("no line in %q", err)
		}
		if modules, err := Parse(text); (err == nil) == (len(modules) == 0) {
			t.Errorf("%d modules with error %v", len(modules), err)
		}
		quoted := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace(text)
		if modules, err := Parse(`M required p="` + quoted + `";`); err != nil || modules[0].Options["p"] != text {
			t.Errorf("quoting %q gave %v, %v", text, modules, err)
		}
	})
}
