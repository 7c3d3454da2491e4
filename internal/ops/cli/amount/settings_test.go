package amount

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestSetting(t *testing.T) {
	for line, want := range map[string]string{
		"retention.ms=7d": "604800000", "retention.ms=1d12h": "129600000", "segment.ms=1.5 s": "1500", "retention.ms=2w": "1209600000",
		"retention.bytes=10GiB": "10737418240", "max.message.bytes=1.1MB": "1100000", "log.retention.hours=2d": "48",
		"producer_byte_rate=1MiB": "1048576", "weir.scrub.bytes.per.second=5MB": "5000000",
		"retention.ms=-1": "-1", "retention.ms=9223372036854775807": "9223372036854775807", "retention.ms=": "", "retention.ms=${env:R}": "${env:R}",
		"retention.ms=1,000": "1000", "retention.bytes=unlimited": "-1", "flush.ms=unlimited": "9223372036854775807",
		"delete.retention.ms=unlimited": "9223372036854775807", "cleanup.policy=unlimited": "unlimited",
		"leader.replication.throttled.rate=1.5 MB/s": "1500000", "producer_byte_rate=1,000/s": "1000",
		"controller.quorum.voters=1,000": "1,000", "log.retention.check.interval.ms=unlimited": "9223372036854775807",
		"cleanup.policy=7d": "7d", "group.max.size=1kB": "1kB", "log.cleaner.io.max.bytes.per.second=1.0E7": "1.0E7",
	} {
		key, value, _ := strings.Cut(line, "=")
		if got, err := Setting(key, value); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
	for line, want := range map[string]string{
		"retention.ms=1M": "a duration", "retention.ms=10GiB": "a duration", "retention.ms=1d12": "a duration", "retention.ms=1,5d": "a duration",
		"retention.bytes=7d": "a size", "retention.bytes=10G": "a size", "retention.bytes=10Gb": "a size",
		"retention.ms=1,5": "a duration", "retention.ms=0,500": "a duration", "retention.ms=1,0000": "a duration",
		"retention.bytes=1,000MB": "a size", "retention.bytes=1MB/s": "a size",
		"log.retention.hours=90m": "whole number of hours", "retention.bytes=99999PiB": "too large",
	} {
		key, value, _ := strings.Cut(line, "=")
		if got, err := Setting(key, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q, %v; want an error with %q", line, got, err, want)
		}
	}
}

func TestMeaning(t *testing.T) {
	for line, want := range map[string]string{
		"retention.ms=604800000": "7d", "segment.bytes=1073741824": "1GiB", "retention.bytes=-1": "unlimited", "log.retention.hours=168": "7d",
		"log.retention.hours=5": "", "max.message.bytes=1048588": "", "flush.ms=0": "", "min.insync.replicas=1000": "",
	} {
		key, value, _ := strings.Cut(line, "=")
		if got := Meaning(key, value); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestTime(t *testing.T) {
	now := time.Date(2026, 1, 31, 15, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"1h", "-60m", "2026-01-31T14:00:00Z", "2026-01-31 14:00", "2026-01-31T15:00:00.000+01:00", "1769868000", "1769868000000",
		"2026-01-31 15:00:00 +01:00", "2026-01-31T14:00:00 Z", "2026-01-31 09:00 -0500",
	} {
		if got, err := Time(text, now); err != nil || !got.Equal(now.Add(-time.Hour)) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "2026", "20260131", "-1", "1M", "99999d", "1969-12-31", "1769868000000000", "yesterday"} {
		if got, err := Time(text, now); err == nil {
			t.Errorf("%q was read as %v", text, got)
		}
	}
}

func FuzzUnits(f *testing.F) {
	for _, seed := range []string{"7d", "1d12h", "10GiB", "0.5s", "1769868000", "2026-01-31 14:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if at, err := Time(text, time.Unix(1769868000, 0)); err == nil && at.UnixMilli() < 0 {
			t.Errorf("%q is before 1970", text)
		}
		for _, key := range []string{"retention.ms", "retention.bytes", "log.retention.hours"} {
			got, err := Setting(key, text)
			if err != nil || got == text {
				continue
			}
			if n, err := strconv.ParseInt(got, 10, 64); err != nil || n < 0 {
				t.Errorf("%s=%s became %s", key, text, got)
			}
			if meaning := Meaning(key, got); meaning != "" && meaning != "unlimited" {
				if again, err := Setting(key, meaning); again != got {
					t.Errorf("%s=%s means %s, which is read as %s, %v", key, got, meaning, again, err)
				}
			}
		}
	})
}
