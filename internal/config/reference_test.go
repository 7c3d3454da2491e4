package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

const referenceIntro = `# Configuration reference

<!-- Generated from internal/config/keys.tsv by "go generate ./internal/config". -->

Weir knows every key of Apache Kafka 4.3.1, with the same type, default and meaning. [Running nodes](settings.md) explains how to set them.

**Update** says how a key can be changed: ~read-only~ needs a restart; ~per-broker~ and ~cluster-wide~ keys can be changed with
~weir configs~, for one broker or also as the default of all. **In Weir** says whether Weir acts on the key. A start warns about each
key marked "no" that is not at its default.
`

func TestReference(t *testing.T) {
	const file = "../../docs/reference/configuration.md"
	want := referencePage()
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("docs/reference/configuration.md is out of date; run go generate ./internal/config (%v)", err)
	}
}

func referencePage() string {
	var own, broker, topic strings.Builder
	for _, k := range Keys(ScopeBroker) {
		switch {
		case k.Internal:
		case strings.HasPrefix(k.Name, "weir."):
			fmt.Fprintf(&own, "%s %s | %s |\n", referenceRow(k), k.Update, k.Doc)
		default:
			fmt.Fprintf(&broker, "%s %s | %s |\n", referenceRow(k), k.Update, referenceEffect(k))
		}
	}
	for _, k := range Keys(ScopeTopic) {
		if !k.Internal {
			fmt.Fprintf(&topic, "%s %s |\n", referenceRow(k), referenceEffect(k))
		}
	}
	return strings.ReplaceAll(referenceIntro+
		"\n## Weir's own keys\n\n| Key | Type | Default | Update | Meaning |\n|---|---|---|---|---|\n"+own.String()+
		"\n## Broker and controller keys\n\n~super.users~ and ~allow.everyone.if.no.acl.found~ belong to the [authorizer](authorization.md).\n"+
		"\n| Key | Type | Default | Update | In Weir |\n|---|---|---|---|---|\n"+broker.String()+
		"\n## Topic keys\n\nAll can be changed at any time. A topic without its own value takes that of the matching broker key.\n"+
		"\n| Key | Type | Default | In Weir |\n|---|---|---|---|\n"+topic.String(), "~", "`")
}

func referenceRow(k *Key) string {
	value := "none"
	switch {
	case k.Required:
		value = "required"
	case k.Default != nil && *k.Default == "":
		value = "empty"
	case k.Default != nil:
		value = "`" + *k.Default + "`"
	}
	return fmt.Sprintf("| `%s` | %s | %s |", k.Name, strings.ToLower(k.Type.String()), value)
}

func referenceEffect(k *Key) string {
	switch {
	case k.Name == "initial.broker.registration.timeout.ms":
		return "partly: after it the node logs errors, but keeps trying"
	case k.Name == "remote.log.storage.system.enable":
		return "`true` stops the start"
	case k.Name != keyAuthorizer && withoutPlugin(k.Name) != "":
		return "a class of your own stops the start"
	case tlsPluginRefusal(k.Name, "com.example.Class") != "" || k.Name == "security.providers":
		return "a class of your own stops the start if a listener would use it"
	case whatIsLost(k.Name) != "":
		return "no"
	case k.ByDesign != "":
		return "not needed: " + k.ByDesign
	case !k.Honoured:
		return "no"
	case k.Scope == ScopeBroker && slices.Contains(strings.Fields(atStartOnly), k.Name):
		return "yes, read at start"
	}
	return "yes"
}
