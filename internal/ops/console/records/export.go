package records

import (
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"

	"weir/internal/common/base/lazy"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/decode"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxExportBytes = 16 << 20

// place names a record of a topic. An export's address lists them, so it holds what the page showed without a second search.
type place struct {
	partition int32
	offset    int64
}

// exportLinks leaves out what no consumer with read_committed would ever get, since a file does not mark it.
func (v view) exportLinks(rows []row) g.Node {
	var places []string
	note := ""
	for _, r := range rows {
		if r.kind == reader.Aborted {
			note = "(without aborted records)"
		} else if !r.kind.IsControl() {
			places = append(places, ui.ID(r.partition)+"."+ui.ID(r.offset))
		}
	}
	if len(places) == 0 {
		return nil
	}
	link := func(label, format string) g.Node {
		return ui.ButtonLink(ui.Small, label, v.link("/records/export", "format", format, "records", strings.Join(places, "_")))
	}
	return ui.Row(ui.Muted("Export "+ui.Count(len(places), "record")), link("JSON lines", "jsonl"), link("CSV", "csv"), g.If(note != "", ui.Muted(note)))
}

func parsePlaces(text string, partitions int) ([]place, error) {
	var places []place
	for item := range strings.SplitSeq(text, "_") {
		before, after, _ := strings.Cut(item, ".")
		partition, partitionErr := strconv.ParseUint(before, 10, 31)
		offset, offsetErr := strconv.ParseUint(after, 10, 62)
		p := place{int32(partition), int64(offset)}
		if partitionErr != nil || offsetErr != nil || int(partition) >= partitions || len(places) == maxMatches || slices.Contains(places, p) {
			return nil, web.Invalid("The list of records in the address is not valid.")
		}
		places = append(places, p)
	}
	return places, nil
}

func (a *area) export(r *web.Request) (name string, data []byte, err error) {
	t, err := loadTopic(r)
	if err != nil {
		return "", nil, err
	}
	v, err := a.newView(r, t)
	if err != nil {
		return "", nil, err
	}
	places, err := parsePlaces(r.Value("records"), len(t.Partitions))
	if err != nil {
		return "", nil, err
	}
	heading, encode := "", jsonLine
	switch format := r.Value("format"); format {
	case "csv": // without the byte order mark, Excel does not read UTF-8
		heading, encode = textfile.BOM+"partition,offset,timestamp,key,value,headers,error\n", csvLine
	case "jsonl":
	default:
		return "", nil, web.Invalid("An export is jsonl or csv, not %.40q.", format)
	}
	if err := a.downloads.acquire(r.Ctx); err != nil {
		return "", nil, err
	}
	context.AfterFunc(r.Ctx, a.downloads.release) // the file lives until the response is written
	lines, size := map[place][]byte{}, 0
	err = a.readPlaces(r, t, places, func(at place, rec *reader.Record) error {
		if rec.Headers.Len() <= maxDecodedHeaders && size+recordBytes(rec) <= maxExportBytes {
			lines[at] = encode(v.decode(r.Ctx, rec))
			if size += len(lines[at]); size <= maxExportBytes {
				return nil
			}
		}
		return web.Invalid("An export holds up to %d MiB, and %s headers of a record. Use weir consume for more.",
			maxExportBytes>>20, ui.Number(maxDecodedHeaders))
	})
	if err != nil {
		return "", nil, err
	}
	data = append(make([]byte, 0, len(heading)+size), heading...)
	for _, at := range places {
		if lines[at] == nil {
			return "", nil, web.NotFound("Offset %d of partition %d holds no record any more. Load the results again.", at.offset, at.partition)
		}
		data = append(data, lines[at]...)
	}
	return t.Name + "." + r.Value("format"), data, nil
}

func recordBytes(rec *reader.Record) int {
	size := len(rec.Key) + len(rec.Value)
	for header := range rec.Headers.All {
		size += len(header.Key) + len(header.Value)
	}
	return size
}

// readPlaces visits those of the records that exist, and fetches nothing of the gaps between them.
func (a *area) readPlaces(r *web.Request, t *topics.Topic, places []place, visit func(place, *reader.Record) error) (err error) {
	wanted := map[int32][]int64{}
	for _, p := range places {
		wanted[p.partition] = append(wanted[p.partition], p.offset)
	}
	var spans []*reader.Span
	for partition, offsets := range wanted {
		slices.Sort(offsets)
		spans = append(spans, &reader.Span{Partition: partition, Next: offsets[0], End: offsets[len(offsets)-1] + 1})
	}
	rd := a.newReader(r, t, pageRetryTime)
	for err == nil && slices.ContainsFunc(spans, func(s *reader.Span) bool { return !s.Done() }) {
		if err := rd.read(r.Ctx, spans, func(s *reader.Span, rec *reader.Record) bool {
			if _, ok := slices.BinarySearch(wanted[s.Partition], rec.Offset); ok && err == nil {
				err = visit(place{s.Partition, rec.Offset}, rec)
			}
			return true
		}); err != nil {
			return err
		}
		for _, s := range spans {
			if s.Err != nil {
				return fmt.Errorf("partition %d: %w", s.Partition, s.Err)
			}
			if i, _ := slices.BinarySearch(wanted[s.Partition], s.Next); !s.Done() {
				s.Next = wanted[s.Partition][i]
			}
		}
	}
	return err
}

func jsonLine(r *decode.Record) []byte { return append(r.AppendJSON(nil), '\n') }

func csvLine(r *decode.Record) []byte {
	text := func(v decode.Value) string { return defuse(string(v.AppendText(nil))) }
	var headers, problem string
	if len(r.Raw.Headers) > 0 {
		headers = defuse(string(r.AppendHeaders(nil)))
	}
	if err := r.Err(); err != nil {
		problem = defuse(err.Error())
	}
	var line bytes.Buffer
	_ = csv.NewWriter(&line).WriteAll([][]string{{ // a buffer does not fail
		ui.ID(r.Raw.Partition), ui.ID(r.Raw.Offset), r.Raw.Timestamp.UTC().Format("2006-01-02T15:04:05.000Z"), text(r.Key), text(r.Value), headers, problem,
	}})
	return line.Bytes()
}

var (
	// A spreadsheet that expects semicolons or tabs ignores the quotes, so a cell may also begin after those or a line break.
	formulaStart = lazy.Regexp(`(^|[;\t\r\n])([\pZ\pC"]*?)([=+\-@＝＋－＠])`)
	plainNumber  = lazy.Regexp(`^-\d+(\.\d+)?$`)
)

// defuse puts an apostrophe before each character with which a spreadsheet could begin a formula.
func defuse(cell string) string {
	if cell = strings.ToValidUTF8(cell, "\uFFFD"); plainNumber().MatchString(cell) {
		return cell
	}
	// An apostrophe would change JSON. Without line breaks and semicolons it needs none.
	var compact bytes.Buffer
	isNested := strings.IndexAny(strings.TrimSpace(cell), "{[") == 0
	if isNested && formulaStart().MatchString(cell) && json.Valid([]byte(cell)) {
		_ = json.Compact(&compact, []byte(cell)) // it is valid
		return strings.ReplaceAll(compact.String(), ";", `\u003b`)
	}
	return formulaStart().ReplaceAllString(cell, "$1$2'$3")
}
