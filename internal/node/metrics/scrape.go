package metrics

import (
	"bufio"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/common/expfmt"
)

const textFormat expfmt.Format = "text/plain; version=0.0.4; charset=utf-8"

// coding is a Content-Encoding.
type coding string

const (
	noCoding   coding = ""
	gzipCoding coding = "gzip"
	zstdCoding coding = "zstd"
)

func (r *Registry) scrape(w http.ResponseWriter, req *http.Request) {
	families, err := r.reg.Gather()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	hidden := hiddenFrom(req)
	if hidden != "" {
		families = dropNamed(families)
	}
	format := expfmt.NegotiateAccept(req.Header, expfmt.DefaultAcceptedFormats()...)
	if format.FormatType() == expfmt.TypeTextPlain {
		format = textFormat
	}
	write := func(to io.Writer) error {
		series := seriesWriter{out: bufio.NewWriterSize(to, 32<<10), format: format, nameless: hidden != ""}
		encoder := expfmt.NewEncoder(series.out, format)
		for _, f := range families {
			if err := encoder.Encode(f); err != nil {
				return err
			}
		}
		for _, s := range r.streams {
			s(req.Context(), &series)
		}
		if hidden != "" {
			writeValues(&series, hiddenMetric, hiddenHelp, "reason", labeled{string(hidden), 1})
		}
		return errors.Join(series.err, series.out.Flush())
	}
	w.Header().Set("Content-Type", string(format))
	if c := chooseCoding(req.Header.Get("Accept-Encoding")); c != noCoding {
		w.Header().Set("Content-Encoding", string(c))
		err = compress(w, c, write)
	} else {
		err = write(w)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // a partial scrape must not look complete
	}
}

// chooseCoding returns the coding with the highest weight in an Accept-Encoding header. In a tie gzip wins.
func chooseCoding(header string) coding {
	best, highest := noCoding, 0.0
	for entry := range strings.SplitSeq(strings.ReplaceAll(header, " ", ""), ",") {
		name, weight, weighted := strings.Cut(entry, ";q=")
		if !weighted {
			weight = "1"
		}
		q, err := strconv.ParseFloat(weight, 64)
		if c := coding(name); err == nil && q > 0 && (c == gzipCoding && q >= highest || c == zstdCoding && q > highest) {
			best, highest = c, q
		}
	}
	return best
}

func compress(to io.Writer, c coding, write func(io.Writer) error) (err error) {
	var z io.WriteCloser
	if c == zstdCoding {
		// By default, each scrape would allocate a window of several megabytes and start goroutines.
		z, err = zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(128<<10), zstd.WithEncoderConcurrency(1))
	} else {
		z, err = gzip.NewWriterLevel(to, gzip.BestSpeed)
	}
	if err != nil {
		return err
	}
	return errors.Join(write(z), z.Close())
}
