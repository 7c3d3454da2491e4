package metrics

import (
	"compress/gzip"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
)

const acceptProtobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding="

// scrapeAs returns the Content-Type and the decompressed body.
func scrapeAs(t *testing.T, r *Registry, accept string, c coding) (string, io.Reader) {
	t.Helper()
	req, w := httptest.NewRequest(http.MethodGet, "/metrics", nil), httptest.NewRecorder()
	req.Header.Set("Accept", accept)
	req.Header.Set("Accept-Encoding", string(c))
	r.Handler().ServeHTTP(w, req)
	if got := w.Header().Get("Content-Encoding"); got != string(c) {
		t.Fatalf("Content-Encoding %q, want %q", got, c)
	}
	var body io.Reader = w.Body
	var err error
	switch c {
	case gzipCoding:
		body, err = gzip.NewReader(body)
	case zstdCoding:
		body, err = zstd.NewReader(body, zstd.WithDecoderConcurrency(1))
	}
	if err != nil {
		t.Fatal(err)
	}
	return w.Header().Get("Content-Type"), body
}

// decodeScrape returns the text of each family that does not change between scrapes.
func decodeScrape(t *testing.T, contentType string, body io.Reader) map[string]string {
	t.Helper()
	families, decoder := map[string]string{}, expfmt.NewDecoder(body, expfmt.Format(contentType))
	for {
		var family dto.MetricFamily
		var text strings.Builder
		err := decoder.Decode(&family)
		if errors.Is(err, io.EOF) {
			return families
		}
		if err == nil {
			_, err = expfmt.MetricFamilyToText(&text, &family)
		}
		if err != nil {
			t.Fatal(err)
		}
		if name := family.GetName(); !strings.HasPrefix(name, "go_") && !strings.HasPrefix(name, "process_") {
			families[name] = text.String()
		}
	}
}

func TestEveryFormatAndCodingHasTheSameSeries(t *testing.T) {
	r := New()
	r.Gauge("registered", "Not streamed.", func() float64 { return 0.5 })
	r.Register(Sources{
		Logs:   func(yield func(Log) bool) { yield(Log{Topic: "follower", Partition: 1<<31 - 1, Size: 1 << 40}) },
		Topics: func(yield func(string, Topic) bool) { yield("counted", Topic{BytesIn: 7}) },
	})
	r.RegisterOffsets(func(context.Context) Offsets {
		return Offsets{Commits: []Commit{{Group: "\"\\\n\xe9" + strings.Repeat("é", 200), Topic: "t", Offset: -1, End: Unknown}}}
	})
	want := decodeScrape(t, string(textFormat), strings.NewReader(scrapeText(r)))
	for _, name := range []string{
		"registered", "kafka_log_log_size", "kafka_server_brokertopicmetrics_bytesin_total", "kafka_consumergroup_current_offset",
	} {
		if want[name] == "" {
			t.Fatalf("no %s in the text", name)
		}
	}
	for accept, format := range map[string]expfmt.FormatType{
		"*/*":                          expfmt.TypeTextPlain,
		"application/openmetrics-text": expfmt.TypeTextPlain,
		acceptProtobuf + "delimited;q=0.7,text/plain;version=0.0.4;q=0.3": expfmt.TypeProtoDelim,
		acceptProtobuf + "delimited;q=0.3,text/plain;version=0.0.4;q=0.7": expfmt.TypeTextPlain,
	} {
		for _, c := range []coding{noCoding, gzipCoding, zstdCoding} {
			contentType, body := scrapeAs(t, r, accept, c)
			if expfmt.Format(contentType).FormatType() != format {
				t.Fatalf("Accept %s: got %s", accept, contentType)
			}
			if diff := cmp.Diff(want, decodeScrape(t, contentType, body)); diff != "" {
				t.Errorf("Accept %s, coding %q (-text +got):\n%s", accept, c, diff)
			}
		}
	}
	for _, encoding := range []string{"text", "compact-text"} {
		contentType, body := scrapeAs(t, r, acceptProtobuf+encoding, noCoding)
		text, err := io.ReadAll(body)
		if err != nil || !strings.Contains(contentType, "encoding="+encoding) || !strings.Contains(string(text), `"kafka_log_log_size"`) {
			t.Errorf("protobuf as %s: %v, %s:\n%s", encoding, err, contentType, text)
		}
	}
}

func FuzzChooseCoding(f *testing.F) {
	for header, want := range map[string]coding{
		"": noCoding, "identity": noCoding, "gzip;q=0": noCoding, "zstd;q=x": noCoding,
		"gzip": gzipCoding, "br, gzip; q=0.5": gzipCoding, "zstd, gzip": gzipCoding, "gzip, zstd": gzipCoding,
		"zstd": zstdCoding, "gzip;q=0.5, zstd": zstdCoding, "zstd, gzip;q=0": zstdCoding,
	} {
		if got := chooseCoding(header); got != want {
			f.Errorf("%q: got %q, want %q", header, got, want)
		}
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		if c := chooseCoding(header); !strings.Contains(strings.ReplaceAll(header, " ", ""), string(c)) {
			t.Errorf("%q does not ask for %s", header, c)
		}
	})
}
