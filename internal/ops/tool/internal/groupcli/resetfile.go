package groupcli

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// ReadPlan reads a file of --from-file: rows topic,partition,offset for the one group, or group,topic,partition,offset.
// A header may name the columns in any order, among others.
// Rows of other groups than those given are left out, with a hint. A row that cannot be read makes the whole file an error.
func ReadPlan(e *cli.Env, file string, groups []string) (group.Plan, error) {
	rows, err := readRows(e, file)
	if err != nil {
		return nil, err
	}
	return planRows(e, file, rows, groups)
}

// ReadWholePlan is ReadPlan for all groups that the file names.
func ReadWholePlan(e *cli.Env, file string) (group.Plan, error) {
	rows, err := readRows(e, file)
	if err != nil {
		return nil, err
	}
	var groups []string
	for _, r := range rows {
		if r.group == "" {
			return nil, cli.Failf("%s, line %d: the row names no group, so --group is needed", file, r.line)
		}
		groups = append(groups, strings.TrimSpace(r.group))
	}
	return planRows(e, file, rows, groups)
}

func readRows(e *cli.Env, file string) ([]row, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, &cli.Failure{Text: "Unable to read file " + file, Hint: err.Error(), Code: 1}
	}
	rows, err := parseRows(data)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", file, err)
	}
	if len(rows) == 0 {
		e.Hint("%s has no rows", file)
	}
	return rows, nil
}

func planRows(e *cli.Env, file string, rows []row, groups []string) (group.Plan, error) {
	const maxHints = 10
	out, unused := group.Plan{}, 0
	hint := func(r row, why string) {
		if unused++; unused <= maxHints {
			e.Hint("%s, line %d: %s", file, r.line, why)
		}
	}
	chosen := map[string]bool{}
	for _, id := range groups {
		chosen[id] = true
	}
	for _, r := range rows {
		switch {
		case !r.hasGroup && len(groups) != 1:
			return nil, fmt.Errorf("%s, line %d: %s", file, r.line, rowForm)
		case !r.hasGroup:
			r.group = groups[0]
		case !chosen[r.group]:
			r.group = strings.TrimSpace(r.group)
		}
		if !chosen[r.group] {
			hint(r, r.whyUnused())
			continue
		}
		if out[r.group] == nil {
			out[r.group] = group.Offsets{}
		}
		if earlier, ok := out[r.group][r.partition]; ok && earlier != r.offset {
			hint(r, fmt.Sprintf("offset %d replaces offset %d of an earlier row for %s", r.offset, earlier, r.partition))
		}
		out[r.group][r.partition] = r.offset
	}
	if unused > maxHints {
		e.Hint("%s: %d more rows are not used", file, unused-maxHints)
	}
	if len(out) == 0 && len(groups) > 0 {
		e.MarkFailed() // the hints say why no offset moves
	}
	return out, nil
}

const rowForm = "it is to be topic,partition,offset for one group, or group,topic,partition,offset"

type row struct {
	line      int
	hasGroup  bool
	group     string
	partition client.Partition
	offset    int64
}

func (r row) whyUnused() string {
	why := fmt.Sprintf("not used, because group %+q is not being reset", r.group)
	if _, err := strconv.Atoi(r.partition.Topic); err == nil {
		return why + "; a thousands separator in the offset would make the topic count as the group"
	}
	return why
}

// parseRows skips blank rows. After a header, it finds the columns by their names.
func parseRows(data []byte) ([]row, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	separator, text := findSeparator(text)
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.TrimLeadingSpace = separator, -1, separator != '\t'
	var rows []row
	var columns *header
	for {
		fields, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		for len(fields) > 0 && strings.TrimSpace(fields[len(fields)-1]) == "" {
			fields = fields[:len(fields)-1]
		}
		if len(fields) == 0 {
			continue
		}
		line, _ := r.FieldPos(0)
		if isHeader(fields) {
			if columns, err = parseHeader(fields); err != nil {
				return nil, fmt.Errorf("line %d: %w", line, err)
			}
			continue
		}
		if fields, err = columns.arrange(fields); err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		parsed, err := parseRow(fields)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		parsed.line = line
		rows = append(rows, parsed)
	}
}

// findSeparator returns the separator of the first row that has enough of one. It blanks out Excel's "sep=" line.
func findSeparator(text string) (rune, string) {
	const separators = ",;\t|"
	first, rest, _ := strings.Cut(text, "\n")
	if named, ok := strings.CutPrefix(first, "sep="); ok && len(named) == 1 && strings.Contains(separators, named) {
		return rune(named[0]), "\n" + rest
	}
	for line := range strings.Lines(text) {
		for _, separator := range separators {
			if strings.Count(line, string(separator)) >= 2 {
				return separator, text
			}
		}
	}
	return ',', text
}

func parseRow(fields []string) (row, error) {
	var r row
	switch len(fields) {
	case 3:
	case 4:
		r.hasGroup, r.group, fields = true, fields[0], fields[1:]
	default:
		return r, errors.New(rowForm)
	}
	partition, err := parseWhole(fields[1], 32)
	if err != nil || partition < 0 {
		return r, invalidField(fields[1], "partition")
	}
	if r.offset, err = parseWhole(fields[2], 64); err != nil {
		return r, invalidField(fields[2], "offset")
	}
	r.partition = client.Partition{Topic: strings.TrimSpace(fields[0]), Partition: int32(partition)}
	if r.partition.Topic == "" || textfile.Lookalike(r.partition.Topic) != "" {
		return r, invalidField(fields[0], "topic")
	}
	return r, nil
}

// parseWhole also accepts "5.0", which data tools write, but not "5.000", which may mean five thousand.
func parseWhole(text string, bits int) (int64, error) {
	return strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(text), ".0"), 10, bits)
}

func invalidField(text, what string) error {
	return fmt.Errorf("%+q is no %s; rows are [group,]topic,partition,offset, with numbers as plain digits", text, what)
}
