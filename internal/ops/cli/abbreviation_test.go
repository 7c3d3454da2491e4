package cli

import "testing"

func TestNewFlagLeavesAbbreviationsTheirMeaning(t *testing.T) {
	flags := []Flag{{Long: "record-key-range", Yields: true}, {Long: "record-size"}, {Long: "reporting-interval"}}
	for arg, want := range map[string]string{"--record": "record-size", "--record-k": "record-key-range", "--re": ""} {
		if f, _, _, why := findFlag(flags, arg); f.Long != want || (why == "") == (want == "") {
			t.Errorf("%s means %q (%s), want %q", arg, f.Long, why, want)
		}
	}
}

func TestLongerCommandLeavesAbbreviationsTheirMeaning(t *testing.T) {
	a := &Argparse{Commands: []Sub{{Name: "unregister"}, {Name: "unregister-controller"}, {Name: "upgrade"}}}
	for word, want := range map[string]string{"unreg": "unregister", "unregister-c": "unregister-controller"} {
		if s, err := a.command(word); err != nil || s.Name != want {
			t.Errorf("%s means %v (%v), want %s", word, s, err, want)
		}
	}
	if s, err := a.command("u"); err == nil {
		t.Errorf("u means %s", s.Name)
	}
}
