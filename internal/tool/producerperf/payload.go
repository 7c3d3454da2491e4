package producerperf

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"weir/internal/cli"
)

// payload makes values.
type payload interface{ at(i int64) []byte }

// newPayload is what the flags ask for, and the length of the longest value.
func newPayload(e *cli.Env, p *cli.Parsed) (payload, int, error) {
	switch {
	case p.Has("payload-monotonic"):
		return count{}, len(strconv.FormatInt(p.Long("num-records"), 10)), nil
	case p.Has("record-size"):
		size := int(p.Number("record-size"))
		return newLetters(size), size, nil
	}
	return fromFile(e, p.Value("payload-file"), p.Or("payload-delimiter", `\n`))
}

type count struct{}

func (count) at(i int64) []byte { return strconv.AppendInt(nil, i, 10) }

// letters cuts values out of a long random text, each from another place: they are as hard to compress as random ones, and
// cost nothing.
type letters struct {
	text []byte
	size int
}

// pool is how much random text there is, many times the size of a batch.
const pool = 4 << 20

func newLetters(size int) *letters {
	text := make([]byte, pool+size)
	for i := 0; i < len(text); {
		for bits := rand.Uint64(); bits > 26 && i < len(text); bits /= 26 {
			text[i] = 'A' + byte(bits%26)
			i++
		}
	}
	return &letters{text, size}
}

func (l *letters) at(int64) []byte {
	from := rand.IntN(pool)
	return l.text[from : from+l.size : from+l.size]
}

type lines [][]byte

func (l lines) at(int64) []byte { return l[rand.IntN(len(l))] }

func fromFile(e *cli.Env, name, delimiter string) (payload, int, error) {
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
	var out lines
	longest := 0
	for _, part := range parts {
		out, longest = append(out, []byte(part)), max(longest, len(part))
	}
	e.Printf("Number of records read: %d\n", len(out))
	return out, longest, nil
}
