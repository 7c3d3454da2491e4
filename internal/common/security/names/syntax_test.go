package names

import (
	"strings"
	"testing"
)

// invalid stands for rules that stop the start, as opposed to a name that is refused at login.
const invalid = "invalid"

type syntaxCase struct{ what, rules, name, want string }

// kerberosSyntaxCases specify sasl.kerberos.principal.to.local.rules. The default realm is HOME.
var kerberosSyntaxCases = []syntaxCase{
	{"no rules", " ", "jo@HOME", refused},
	{"space around a rule", " DEFAULT\n,\tDEFAULT ", "jo@HOME", "jo"},
	{"an empty rule", "DEFAULT,,DEFAULT", "jo@HOME", invalid},
	{"a comma always ends a rule", "RULE:[1:$1](a{1,2})", "a@X", invalid},
	{"keywords are upper case", "rule:[1:$1]", "jo@X", invalid},
	{"DEFAULT has no flags", "DEFAULT/L", "jo@HOME", invalid},
	{"no space inside a rule", "RULE:[1:$1] (jo)", "jo@X", invalid},
	{"the first rule that applies wins", "RULE:[2:two],RULE:[1:$1](x),RULE:[1:one],DEFAULT", "jo@HOME", "one"},

	{"a name without a realm bypasses the rules", "RULE:[2:x]", "jo/host", "jo/host"},
	{"two realms", "DEFAULT", "jo@HOME@HOME", refused},
	{"a slash in the realm", "RULE:[1:$1]", "jo@A/B", refused},
	{"three components", "RULE:[3:$1]", "a/b/c@X", refused},
	{"an empty component counts", "RULE:[1:one],RULE:[2:two$2]", "jo/@X", "two"},
	{"an empty realm", "RULE:[1:$1$0]", "jo@", "jo"},
	{"realms are case-sensitive", "DEFAULT", "jo@home", refused},
	{"a long name", "DEFAULT", strings.Repeat("a", maxName) + "@HOME", refused},

	{"the count is required", "RULE:[$1]", "jo@X", invalid},
	{"the count has no sign", "RULE:[+1:$1]", "jo@X", invalid},
	{"the count may have leading zeros", "RULE:[01:$01]", "jo@X", "jo"},
	{"the count must fit a number", "RULE:[99999999999999999999:$1]", "jo@X", invalid},
	{"a count of zero never applies", "RULE:[0:$0]", "jo@X", refused},
	{"the format is closed", "RULE:[1:$1", "jo@X", invalid},
	{"the format may be empty", "RULE:[1:]", "jo@X", ""},
	{"$0 is the realm", "RULE:[2:$0.$2.$1.$1]", "a/b@X", "X.b.a.a"},
	{"a reference takes all digits", "RULE:[1:$10]", "jo@X", invalid},
	{"a backslash in the format is text", `RULE:[1:a\$1:]`, "jo@X", `a\jo:`},
	{"a long format result", "RULE:[1:$1$1$1]", strings.Repeat("a", maxName/2) + "@X", refused},

	{"the filter sees the formatted name", "RULE:[1:$0-$1](X-jo)", "jo@X", "X-jo"},
	{"the filter matches the whole name", "RULE:[1:$1](j)", "jo@X", refused},
	{"an empty filter matches only an empty name", "RULE:[1:$1](),RULE:[1:next]", "jo@X", "next"},
	{"the filter may have slashes", "RULE:[2:$1/$2](a/b)s/.b//,DEFAULT", "a/b@X", "a"},
	{"the filter ends at the first parenthesis", "RULE:[1:$1]((a|b))", "a@X", invalid},
	{"also at an escaped one", `RULE:[1:$1](a\))`, "a)@X", invalid},
	{"the filter is closed", "RULE:[1:$1](a", "a@X", invalid},
	{"a line break refuses the name", "RULE:[1:$1](x),DEFAULT", "a\nb@HOME", refused},

	{"a substitution need not match", "RULE:[1:$1]s/x/y/,RULE:[1:next]", "jo@X", "jo"},
	{"groups", "RULE:[1:$1]s/(.)(.)/$2$1/", "jo@X", "oj"},
	{"an empty pattern", "RULE:[1:$1]s//-/g", "jo@X", "-j-o-"},
	{"the substitution is closed", "RULE:[1:$1]s/a/b", "a@X", invalid},
	{"a slash cannot be escaped", `RULE:[2:$1/$2]s/\//-/`, "a/b@X", invalid},
	{"one substitution only", "RULE:[1:$1]s/a/b/s/b/c/", "a@X", invalid},
	{"the filter precedes the substitution", "RULE:[1:$1]s/a/b/(b)", "a@X", invalid},
	{"g needs a substitution", "RULE:[1:$1]g", "a@X", invalid},

	{"a case flag without a slash", "RULE:[1:$1]L", "Jo@X", "jo"},
	{"a case flag after a substitution", "RULE:[1:$1]s/J/K/L", "Jo@X", "ko"},
	{"with a slash of its own", "RULE:[1:$1]s/J/k//U", "Jo@X", "KO"},
	{"a slash without a flag", "RULE:[1:$1]/", "Jo@X", "Jo"},
	{"two slashes", "RULE:[1:$1]//L", "Jo@X", invalid},
	{"flags are upper case", "RULE:[1:$1]/l", "Jo@X", invalid},
	{"g precedes the case flag", "RULE:[1:$1]s/a/b/Lg", "a@X", invalid},
	{"a result with a slash is refused, not passed on", "RULE:[2:$1/$2],DEFAULT", "a/b@HOME", refused},
}

// certificateSyntaxCases specify ssl.principal.mapping.rules.
var certificateSyntaxCases = []syntaxCase{
	{"empty rules are skipped", " , ,DEFAULT,, ", "CN=a", "CN=a"},
	{"rules need a comma between them", "RULE:a/b/ DEFAULT", "a", invalid},
	{"space around a rule", "\tRULE:a/b/U \n, DEFAULT", "a", "B"},
	{"space inside a rule is text", "RULE: a/ b /", " a", " b "},
	{"no space before a flag", "RULE:a/b/ L", "a", invalid},
	{"a comma inside a rule is text", "RULE:a,b/c,d/", "a,b", "c,d"},
	{"so is a keyword", "RULE:a,DEFAULT/RULE:/", "a,DEFAULT", "RULE:"},
	{"an escaped backslash does not escape the slash", `RULE:a\\/b\\/`, `a\`, `b\`},
	{"an escaped slash does not close the rule", `RULE:a/b\/`, "a", invalid},
	{"a line break cannot be escaped", "RULE:a/b\\\nc/", "a", invalid},
	{"an empty pattern and replacement", "RULE://", "", ""},
	{"the pattern matches the whole subject", "RULE:a/b/,DEFAULT", "aa", "aa"},
	{"a rule after DEFAULT is checked", "DEFAULT,RULE:(/b/", "a", invalid},
	{"text after a keyword", "DEFAULTS", "a", invalid},
}

func TestKerberosSyntax(t *testing.T) {
	for _, c := range kerberosSyntaxCases {
		got := invalid
		if rules, err := ParseKerberosRules(c.rules, "HOME"); err == nil {
			got = orRefused(rules.Apply(c.name))
		}
		if got != c.want {
			t.Errorf("%s: %s gives %.40q, want %q", c.what, c.rules, got, c.want)
		}
	}
}

func TestCertificateSyntax(t *testing.T) {
	for _, c := range certificateSyntaxCases {
		got := invalid
		if rules, err := ParseCertificateRules(c.rules); err == nil {
			got = orRefused(rules.Apply(c.name))
		}
		if got != c.want {
			t.Errorf("%s: %s gives %q, want %q", c.what, c.rules, got, c.want)
		}
	}
}
