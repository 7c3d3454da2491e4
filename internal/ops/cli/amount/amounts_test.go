package amount

import "testing"

func TestAmounts(t *testing.T) {
	for text, want := range map[string]float64{"10TB": 1e13, "1.5 GiB": 1.5 * (1 << 30), "50MB/s": 5e7, "7B": 7, "1Gb/s": -1, "1Gbit/s": 125e6, "10Gbps": 1.25e9, "10": -1, "TB": -1, "-1TB": -1, "NaNTB": -1, "1e99TB": -1} {
		var b Bytes
		if err := b.Set(text); (err != nil) != (want < 0) || err == nil && float64(b) != want {
			t.Errorf("%q: %v, %v; want %v", text, float64(b), err, want)
		}
	}
	for text, want := range map[string]float64{"7d": 604800, "90m": 5400, "week": -1, "-1h": -1} {
		var s Span
		if err := s.Set(text); (err != nil) != (want < 0) || err == nil && float64(s) != want {
			t.Errorf("%q: %v, %v; want %v", text, float64(s), err, want)
		}
	}
}

func TestPart(t *testing.T) {
	for text, want := range map[string]Part{"150%": 1.5, "0.25": 0.25, "50": -1, "NaN": -1, "Inf%": -1} {
		var p Part
		if err := p.Set(text); (err != nil) != (want < 0) || err == nil && p != want {
			t.Errorf("%q: %v, %v; want %v", text, p, err, want)
		}
	}
}

func TestFormats(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{FormatSpan(0), "0 s"}, {FormatSpan(0.25), "250 ms"}, {FormatSpan(12.7), "12 s"},
		{FormatSpan(185), "3 min 5 s"}, {FormatSpan(3601), "1 h"}, {FormatSpan(52 * 3600), "2 d 4 h"},
		{Roughly(0.2), "0 s"}, {Roughly(90), "1 min 30 s"}, {Roughly(185), "3 min"}, {Roughly(52 * 3600), "2 d"},
		{FormatBytes(0), "0 B"}, {FormatBytes(999), "999 B"}, {FormatBytes(1.56e6), "1.6 MB"},
		{FormatBytes(-2000), "-2 kB"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
