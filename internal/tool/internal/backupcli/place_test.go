package backupcli

import (
	"strings"
	"testing"
)

func TestParsePlace(t *testing.T) {
	for url, want := range map[string]string{
		"/mnt/a b#c?d@e%":           "file:///mnt/a b#c?d@e%",
		"file:///mnt/backup/":       "file:///mnt/backup",
		"s3://bucket/weir":          "s3://bucket/weir/",
		"s3://key:hunter2@bucket":   "must not hold credentials",
		"s3://key:hunter2/x@bucket": "must not hold credentials",
		"s3://bucket?key=hunter2":   "unknown parameter",
		"s3:/bucket":                "URL is invalid",
		"gs://bucket":               "URL is invalid",
		"":                          "URL is invalid",
	} {
		var got string
		if settings, err := parsePlace(Place{URL: url}); err != nil {
			got = err.Error()
		} else {
			got = settings.String()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q gives %q, want %q and no secret", url, got, want)
		}
	}
}
