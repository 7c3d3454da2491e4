package config

import (
	"strings"
	"testing"
)

func TestEveryDynamicKeyNeedsARisk(t *testing.T) {
	if _, err := parseTable(keysText); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		update, risk string
		isValid      bool
	}{
		{"cluster-wide", "none", true},
		{"per-broker", "access", true},
		{"read-only", "-", true},
		{"cluster-wide", "-", false},
		{"per-broker", "-", false},
		{"dynamic", "-", false},
		{"cluster-wide", "unheard-of", false},
		{"read-only", "none", false},
	} {
		row := []string{"weir.new", "INT", "1", "-", x.update, "-", "yes", "node", "-", x.risk, "A new key."}
		_, err := parseKey(ScopeBroker, strings.Join(row, "\t"))
		if (err == nil) != x.isValid || err != nil && !strings.Contains(err.Error(), "column risk") {
			t.Errorf("%+v: %v", x, err)
		}
	}
}

func TestADefaultHasTheRiskOfItsTopicKey(t *testing.T) {
	for _, k := range Keys(ScopeTopic) {
		for _, name := range k.Synonyms {
			if synonym, _ := Lookup(ScopeBroker, name); synonym.Dynamic && synonym.Risk != k.Risk {
				t.Errorf("%s has the risk %s, but its default %s has %s", k.Name, k.Risk, name, synonym.Risk)
			}
		}
	}
}
