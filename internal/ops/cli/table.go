package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"text/tabwriter"

	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/escape"
)

// Format is how rows are printed: "" as Apache Kafka's tool does, or json, yaml, table.
type Format string

const outputHelp = "json, yaml or table instead of the usual text"

// OutputFlag and OutputOption are the flag of tools that print rows. It is ours: Apache Kafka's tools do not have it.
var (
	OutputFlag   = Flag{Long: "output", Value: "FORMAT", Help: outputHelp}
	OutputOption = Option{Name: "output", Arg: "format", Help: outputHelp}
)

// Valid refuses a format that there is not.
func (f Format) Valid() error {
	switch f {
	case "", "json", "yaml", "table":
		return nil
	}
	return Failf("--output %s: it can be json, yaml or table", f)
}

// Table is what a tool prints, as data.
type Table struct {
	Columns []string // names as in JSON: camelCase
	Rows    [][]any  // values that encoding/json knows; lists are shown joined by commas in a table
}

// Add adds a row.
func (t *Table) Add(values ...any) { t.Rows = append(t.Rows, values) }

// Show prints rows in a format that is not "": the tool prints the usual text itself.
func (e *Env) Show(f Format, t Table) error {
	switch f {
	case "json":
		text, err := t.json()
		if err == nil {
			_, err = fmt.Fprintf(e.Stdout, "%s\n", text)
		}
		return err
	case "yaml":
		return t.yaml(e)
	}
	return t.table(e)
}

// json is a list of objects whose keys stand in the order of the columns.
func (t *Table) json() ([]byte, error) {
	var b bytes.Buffer
	b.WriteString("[")
	for i, row := range t.Rows {
		if i > 0 {
			b.WriteString(",")
		}
		b.WriteString("\n  {")
		for c, value := range row {
			text, err := json.Marshal(value)
			if err != nil {
				return nil, fmt.Errorf("column %s: %w", t.Columns[c], err)
			}
			if c > 0 {
				b.WriteString(", ")
			}
			fmt.Fprintf(&b, "%q: %s", t.Columns[c], text)
		}
		b.WriteString("}")
	}
	if len(t.Rows) > 0 {
		b.WriteString("\n")
	}
	b.WriteString("]")
	return escape.JSON(b.Bytes()), nil
}

// yaml goes by way of JSON, which is YAML too: so both show the same.
func (t *Table) yaml(e *Env) error {
	text, err := t.json()
	if err != nil {
		return err
	}
	var n yaml.Node
	if err := yaml.Unmarshal(text, &n); err != nil {
		return err
	}
	// Without quotes, readers of YAML 1.1 take these for booleans, or numbers of base 60.
	ambiguous := regexp.MustCompile(`^(?i:y|n|yes|no|on|off|[-+]?\d[\d_]*(:[0-5]?\d)+(\.[\d_]*)?)$`)
	var block func(*yaml.Node)
	block = func(n *yaml.Node) {
		if !ambiguous.MatchString(n.Value) {
			n.Style &^= yaml.FlowStyle | yaml.DoubleQuotedStyle
		}
		for _, c := range n.Content {
			block(c)
		}
	}
	block(&n)
	out := yaml.NewEncoder(e.Stdout)
	out.SetIndent(2)
	if err := out.Encode(&n); err != nil {
		return err
	}
	return out.Close()
}

func (t *Table) table(e *Env) error {
	var aligned strings.Builder
	w := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, strings.ToUpper(strings.Join(t.Columns, "\t")))
	for _, row := range t.Rows {
		for _, value := range row {
			fmt.Fprint(w, escape.Text(cell(value)), "\t")
		}
		fmt.Fprintln(w)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	format := "%s\n"
	if e.Terminal {
		format = "\x1b[1m%s\x1b[0m\n"
	}
	for line := range strings.Lines(aligned.String()) {
		e.Printf(format, strings.TrimRight(line, " \n"))
		format = "%s\n"
	}
	return nil
}

func cell(value any) string {
	if value == nil {
		return "-"
	}
	list := reflect.ValueOf(value)
	if list.Kind() != reflect.Slice {
		return fmt.Sprint(value)
	}
	items := make([]any, list.Len())
	for i := range items {
		items[i] = list.Index(i).Interface()
	}
	return Join(items, ",")
}

// Join is strings.Join for values of any type.
func Join[T any](list []T, separator string) string {
	words := make([]string, len(list))
	for i, item := range list {
		words[i] = fmt.Sprint(item)
	}
	return strings.Join(words, separator)
}

// ShowOrTabulate is Show, or without a format the table of kafka-transactions and kafka-metadata-quorum: columns padded to their
// longest entry, a tab behind each.
func (e *Env) ShowOrTabulate(f Format, titles []string, t Table) error {
	if f != "" {
		return e.Show(f, t)
	}
	rows := [][]string{titles}
	width := make([]int, len(titles))
	for _, r := range t.Rows {
		row := make([]string, len(r))
		for i, value := range r {
			if row[i] = escape.Sprintf("%v", value); value == nil {
				row[i] = "None"
			}
		}
		rows = append(rows, row)
	}
	for _, r := range rows {
		for i, text := range r {
			width[i] = max(width[i], len(text))
		}
	}
	for _, r := range rows {
		var b strings.Builder
		for i, text := range r {
			fmt.Fprintf(&b, "%-*s\t", width[i], text)
		}
		e.Println(escape.Lines(b.String()))
	}
	return nil
}
