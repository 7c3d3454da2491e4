package producerperf

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"weir/internal/common/base/rng"
	"weir/internal/ops/cli"
)

// payload makes keys or values.
type payload interface{ at(i int64) []byte }

// newPayload is what the flags ask for, and the length of the longest value.
func newPayload(e *cli.Env, p *cli.Parsed, random *rng.Source) (payload, int, error) {
	switch {
	case p.Has("payload-monotonic"):
		return count{}, len(strconv.FormatInt(p.Long("num-records"), 10)), nil
	case p.Has("record-size"):
		size := int(p.Number("record-size"))
		return newLetters(size, random), size, nil
	}
	return fromFile(e, p.Value("payload-file"), p.Or("payload-delimiter", `\n`), random)
}

// newKeys returns the keys that the flags ask for, and the length of the longest.
func newKeys(p *cli.Parsed, random *rng.Source) (payload, int) {
	n := int64(p.Number("record-key-range"))
	longest := len(count{}.at(n - 1))
	switch p.Value("key-distribution") {
	case "range":
		return payloadFunc(func(i int64) []byte { return count{}.at(i % n) }), longest
	case "random":
		return payloadFunc(func(int64) []byte { return count{}.at(random.Int64N(n)) }), longest
	}
	return payloadFunc(func(int64) []byte { return nil }), 0
}

type payloadFunc func(i int64) []byte

func (f payloadFunc) at(i int64) []byte { return f(i) }

type count struct{}

func (count) at(i int64) []byte { return strconv.AppendInt(nil, i, 10) }

// letters cuts values out of a long random text, each from another place: they are as hard to compress as random ones, and
// cost nothing.
type letters struct {
	text   []byte
	size   int
	random *rng.Source
}

// pool is how much random text there is, many times the size of a batch.
const pool = 4 << 20

func newLetters(size int, random *rng.Source) *letters {
	text := make([]byte, pool+size)
	for i := 0; i < len(text); {
		for bits := random.Uint64(); bits > 26 && i < len(text); bits /= 26 {
			text[i] = 'A' + byte(bits%26)
			i++
		}
	}
	return &letters{text, size, random}
}

func (l *letters) at(int64) []byte {
	from := l.random.IntN(pool)
	return l.text[from : from+l.size : from+l.size]
}

func fromFile(e *cli.Env, name, delimiter string, random *rng.Source) (payload, int, error) {
	full, err := filepath.Abs(name)
	if err != nil {
		return nil, 0, err
	}
	e.Printf("Reading payloads from: %s\n", full)
	text, err := os.ReadFile(name)
	if err != nil || len(text) == 0 {
		return nil, 0, cli.Failf("File does not exist or empty file provided.")
	}
	delimiter = strings.NewReplacer(`\n`, "\n", `\t`, "\t", `\r`, "\r").Replace(delimiter)
	e.HintEncoding(name, text)
	if delimiter == "\n" && bytes.Contains(text, []byte("\r")) {
		e.Hint(`%s has carriage returns, which become part of the records; --payload-delimiter '\r\n' splits at Windows line ends`, name)
	}
	parts := strings.Split(strings.TrimSuffix(string(text), delimiter), delimiter)
	var out [][]byte
	longest := 0
	for _, part := range parts {
		out, longest = append(out, []byte(part)), max(longest, len(part))
	}
	e.Printf("Number of records read: %d\n", len(out))
	return payloadFunc(func(int64) []byte { return out[random.IntN(len(out))] }), longest, nil
}
