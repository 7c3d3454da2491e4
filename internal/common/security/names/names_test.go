package names

import (
	"encoding/asn1"
	"strings"
	"testing"
)

// The expected values are those of JDK 17 and Apache Kafka 4.3.1. refused stands for an error.
const refused = "refused"

func attr(tag int, value string, oid ...int) attribute {
	return attribute{Type: oid, Value: asn1.RawValue{Tag: tag, Bytes: []byte(value)}}
}

func cn(value string) attribute { return attr(asn1.TagUTF8String, value, 2, 5, 4, 3) }

var subjectCases = []struct {
	name []attributeSET
	want string
}{
	{nil, ""},
	{[]attributeSET{{cn("a")}, {attr(19, "DE", 2, 5, 4, 6)}, {attr(19, "x", 2, 5, 4, 11)}, {attr(19, "y", 2, 5, 4, 11)}}, "OU=y,OU=x,C=DE,CN=a"},
	{[]attributeSET{{attr(22, "org", 0, 9, 2342, 19200300, 100, 1, 25)}, {attr(12, "jo", 0, 9, 2342, 19200300, 100, 1, 1), cn("Jo")}}, "CN=Jo+UID=jo,DC=org"},
	{[]attributeSET{{attr(12, "s", 2, 5, 4, 9)}, {attr(12, "l", 2, 5, 4, 7)}, {attr(12, "st", 2, 5, 4, 8)}, {attr(20, "o", 2, 5, 4, 10)}}, "O=o,ST=st,L=l,STREET=s"},
	{[]attributeSET{{cn("a")}, {attr(22, "a@b.de", 1, 2, 840, 113549, 1, 9, 1)}}, "1.2.840.113549.1.9.1=#16066140622e6465,CN=a"},
	{[]attributeSET{{attr(19, "7", 2, 5, 4, 5)}, {attr(12, "Dr", 2, 5, 4, 12)}}, "2.5.4.12=#0c024472,2.5.4.5=#130137"},
	{[]attributeSET{{cn(`#a,b=c+d<e>f#g;h"i\j/k`)}}, `CN=\#a\,b\=c\+d\<e\>f\#g\;h\"i\\j/k`},
	{[]attributeSET{{cn("  a  b \r")}}, "CN=\\ \\ a  b\\ \\\r"},
	{[]attributeSET{{cn("  ")}}, `CN=\ \ `},
	{[]attributeSET{{cn("")}}, "CN="},
	{[]attributeSET{{cn("Müller 日本\x00\n")}}, "CN=Müller 日本\\00\n"},
	{[]attributeSET{{attr(asn1.TagNumericString, "12", 2, 5, 4, 3)}}, "CN=#12023132"},
	{[]attributeSET{{attr(asn1.TagBMPString, "\x00a\x00b", 2, 5, 4, 3)}}, `CN=\00a\00b`},
	{[]attributeSET{{attr(asn1.TagT61String, "M\xfcller", 2, 5, 4, 3)}}, refused},
}

var certificateCases = []struct{ rules, subject, want string }{
	{"DEFAULT", "CN=a,O=b", "CN=a,O=b"},
	{"", "CN=a", refused},
	{"RULE:^CN=(.*?),OU=Users.*$/$1/, DEFAULT", "CN=Jo,OU=Users,O=x", "Jo"},
	{"RULE:^CN=(.*?),OU=Users.*$/$1/,\n DEFAULT,", "CN=Jo,OU=Other", "CN=Jo,OU=Other"},
	{"RULE:^CN=(.*?),OU=Users.*$/$1/", "CN=Jo,OU=Other", refused},
	{"RULE:CN=a/x/,,RULE:^CN=(.*),O=(.*)$/$2,$1/U", "CN=a,O=straße", "STRASSE,A"},
	{"RULE:^CN=(.*)$/$1/L", "CN=ADMİN", "admi̇n"},
	{`RULE:^CN=(.*)\/(.*)$/$1\/$2\$/`, "CN=a/b", "a/b$"},
	{"RULE:(.*)/$1@x/", "CN=a", "CN=a@x@x"},
	{"RULE:CN=(.*?)/<$1>/", "CN=ab", "<>ab"},
	{"RULE:^CN=(.*)$/$1x$2$10$0/", "CN=a", "ax$2a0CN=a"},
	{"RULE:^CN=(?<user>.*)$/${user}/", "CN=a", "a"},
	{"RULE:^CN=(a)|CN=(b)$/$1$2/", "CN=b", "b"},
	{`RULE:(?i)^cn=(\p{Alpha}+)[\p{Digit}_]*$/$1/`, "CN=ab_12", "ab"},
	{`RULE:^CN=(\p{Digit}+)$/$1/,DEFAULT`, "CN=٣", "CN=٣"},
	{`RULE:^\QCN=[a]\E(.*)$/$1/`, "CN=[a]b", "b"},
	{"RULE:(?i)^CN=kafka$/admin/", "CN=\u212aafka", refused},
	{"RULE:^CN=(.*)$/$1/", "CN=a\rb", refused},
}

var kerberosCases = []struct{ rules, name, want string }{
	{"DEFAULT", "jo@HOME", "jo"},
	{"DEFAULT", "kafka/host@HOME", "kafka"},
	{"DEFAULT", "jo@OTHER", refused},
	{"DEFAULT", "jo", "jo"},
	{"DEFAULT", "a/b/c@HOME", refused},
	{"RULE:[1:$1@$0](.*@OTHER)s/@.*//, DEFAULT", "jo@OTHER", "jo"},
	{"RULE:[1:$1@$0](.*@OTHER)s/@.*//, DEFAULT", "jo/host@OTHER", refused},
	{"RULE:[1:$1@$0],DEFAULT", "jo@HOME", refused},
	{"RULE:[2:$2-$1]/U", "a/b@X", "B-A"},
	{"RULE:[1:$1](App.*)s/App-(.*)/$1/g/L", "App-Jo@X", "jo"},
	{"RULE:[1:$1]s/a/b/", "aaa@X", "baa"},
	{"RULE:[1:$1]s/a/b/gU", "aaa@X", "BBB"},
	{"RULE:[1:$1]s/^a/b/g", "aaa@X", "baa"},
	{"RULE:[1:$1]s/a*/-/g", "baäc@X", "-b--ä-c-"},
	{"RULE:[2:$1](kafka)s/.*/broker/", "kafka/h@X", "broker"},
	{"RULE:[2:$1](kafka)s/.*/broker/g", "kafka/h@X", "brokerbroker"},
}

func orRefused(name string, err error) string {
	if err != nil {
		return refused
	}
	return name
}

func encode(t testing.TB, name []attributeSET) []byte {
	t.Helper()
	der, err := asn1.Marshal(name)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func TestSubject(t *testing.T) {
	for _, c := range subjectCases {
		if got := orRefused(Subject(encode(t, c.name))); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCertificateRules(t *testing.T) {
	for _, c := range certificateCases {
		rules, err := ParseCertificateRules(c.rules)
		if err != nil {
			t.Fatal(err)
		}
		if got := orRefused(rules.Apply(c.subject)); got != c.want {
			t.Errorf("%s on %q: got %q, want %q", c.rules, c.subject, got, c.want)
		}
	}
}

func TestKerberosRules(t *testing.T) {
	for _, c := range kerberosCases {
		rules, err := ParseKerberosRules(c.rules, "HOME")
		if err != nil {
			t.Fatal(err)
		}
		if got := orRefused(rules.Apply(c.name)); got != c.want {
			t.Errorf("%s on %q: got %q, want %q", c.rules, c.name, got, c.want)
		}
	}
}

func TestInvalidRules(t *testing.T) {
	for rules, want := range map[string]string{
		"default":                "invalid rule",
		"DEFAULT/L":              "invalid rule",
		"RULE:a/b":               "invalid rule",
		"RULE:a/b/LU":            "invalid rule",
		"RULE:(?!a).*/b/":        "no lookaround",
		"RULE:a*+/b/":            "possessive",
		"RULE:a)(b/c/":           "regular expression",
		`RULE:(a)\12/b/`:         `\1 is not supported`,
		"RULE:[a-z&&[^b]]/b/":    "intersected",
		"RULE:[[:alpha:]]/b/":    "nested",
		"RULE:(?U)a/b/":          `flags "U"`,
		"RULE:(?i)ä/b/":          "only with ASCII",
		"RULE:a/$1/":             "must name a group",
		"RULE:(a)/${missing}/":   "must name a group",
		"RULE:(a{1000}){1000}//": "regular expression",
	} {
		if _, err := ParseCertificateRules(rules); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", rules, err, want)
		}
	}
	for _, rules := range []string{"default", "DEFAULT,", "RULE:[:$1]", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1]s/a/$1/", "RULE:[1:$1]/LU"} {
		if _, err := ParseKerberosRules(rules, "HOME"); err == nil {
			t.Errorf("%s was accepted", rules)
		}
	}
}

func FuzzSubject(f *testing.F) {
	for _, c := range subjectCases {
		f.Add(encode(f, c.name))
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if name, err := Subject(der); err == nil && strings.Contains(name, "\x00") {
			t.Errorf("NUL in %q", name)
		}
	})
}

func FuzzCertificateRules(f *testing.F) {
	for _, c := range certificateCases {
		f.Add(c.rules, c.subject)
	}
	for _, c := range certificateSyntaxCases {
		f.Add(c.rules, c.name)
	}
	f.Fuzz(func(t *testing.T, text, subject string) {
		rules, err := ParseCertificateRules(text)
		if err != nil {
			return
		}
		if name, err := rules.Apply(subject); err != nil && name != "" {
			t.Errorf("%q despite %v", name, err)
		}
	})
}

func FuzzKerberosRules(f *testing.F) {
	for _, c := range kerberosCases {
		f.Add(c.rules, c.name)
	}
	for _, c := range kerberosSyntaxCases {
		f.Add(c.rules, c.name)
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		rules, err := ParseKerberosRules(text, "HOME")
		if err != nil {
			return
		}
		if short, err := rules.Apply(name); err == nil && strings.Contains(short, "@") {
			t.Errorf("%q keeps a realm", short)
		}
	})
}
