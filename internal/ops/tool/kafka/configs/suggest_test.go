package configs

import "testing"

func TestKeyHint(t *testing.T) {
	for _, c := range []struct {
		kind string
		name string
		want string
	}{
		{"topics", "retention.ms", ""},
		{"topics", "retension.ms", "; did you mean retention.ms?"},
		{"topics", "unclean.leader.election", "; did you mean unclean.leader.election.enable?"},
		{"brokers", "weir.metrics.listner", "; did you mean weir.metrics.listener?"},
		{"brokers", "retention.ms", "; did you mean log.retention.ms?"},
		{"brokers", "listener.name.a.ssl.key.password", ""},
		{"brokers", "com.example.plugin.key", ""},
		{"groups", "retension.ms", ""},
	} {
		want := c.want
		if want != "" {
			want = c.name + " is not a known setting of " + c.kind + want
		}
		if got := keyHint(c.kind, c.name); got != want {
			t.Errorf("%s %s: got %q, want %q", c.kind, c.name, got, want)
		}
	}
}
