package backupcli

import (
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/vfs/memfs"
	"weir/internal/ops/cli"
)

func TestAtRefusesWhatMustBeLocalTime(t *testing.T) {
	r, err := Open(t.Context(), &cli.Env{}, memfs.New(), Place{URL: "/backup", Create: true})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2027, 1, 1, 14, 0, 0, 0, time.FixedZone("CET", 3600))
	for at, want := range map[string]string{
		"2027-01-01 13:40":     "write 2027-01-01T13:40:00+01:00 for local time",
		"2027-01-01T13:40:00Z": "has no point",
		"2027-01-01 12:40":     "has no point",
	} {
		_, err := ReadPoint(t.Context(), r, Choice{At: at}, now)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--at %s gives %v, want %q", at, err, want)
		}
	}
}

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
