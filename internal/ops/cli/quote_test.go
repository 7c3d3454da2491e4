package cli

import "testing"

func TestQuote(t *testing.T) {
	for word, want := range map[string]string{
		"orders": "orders", "a=b": "a=b", "host:9092,other:9092": "host:9092,other:9092",
		"": "''", "g[12]": "'g[12]'", "[::1]:9092": "'[::1]:9092'", "=ls": "'=ls'", "it's": `'it'\''s'`,
	} {
		if got := Quote(word); got != want {
			t.Errorf("Quote(%q) = %s, want %s", word, got, want)
		}
	}
}
