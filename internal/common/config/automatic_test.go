package config

import (
	"slices"
	"testing"
)

// The manual's list of these keys is closed. A new automatic feature needs a weir.* key of its own.
func TestNoFurtherKeyIsAutomatic(t *testing.T) {
	var documented []string
	for _, d := range unwrittenDefaults() {
		documented = append(documented, d.key)
	}
	// Package login reads this for each listener.
	perListener := []string{"sasl.oauthbearer.allow.unverified.audience"}
	if got := slices.Concat(automaticKeys, perListener); len(got) != 20 || !slices.Equal(got, documented) {
		t.Errorf("the presence of %d keys is a setting, want 20:\n%v\nthe manual lists:\n%v", len(got), got, documented)
	}
	defer func() {
		if recover() == nil {
			t.Error("Automatic accepts a key that is not listed")
		}
	}()
	resolve(func(string) (string, bool) { return "", false }).Automatic("num.io.threads")
}

func TestWrittenDefaultIsFixed(t *testing.T) {
	alsoFixes := map[string]string{"replica.fetch.response.max.bytes": keyFetchers, "log.cleaner.dedupe.buffer.size": keyCleaners}
	for _, written := range automaticKeys {
		r := resolve(func(key string) (string, bool) { return builtIn().values[key].text, key == written })
		for _, key := range automaticKeys {
			if want := key != written && key != alsoFixes[written]; r.Automatic(key) != want {
				t.Errorf("with %s written, Automatic(%s) = %v", written, key, !want)
			}
		}
	}
}
