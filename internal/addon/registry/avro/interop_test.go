//go:build interop

package avro

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// generator writes a valid schema. Each node draws from a seed of its own, so two generators with one seed differ only where noise changes a choice.
type generator struct {
	noise   *rand.Rand
	defined []string
}

func (g *generator) pick(r *rand.Rand, options ...string) string {
	i := r.IntN(len(options))
	if g.noise.IntN(20) == 0 {
		i = g.noise.IntN(len(options))
	}
	return options[i]
}

// object joins the members that are not empty, and some properties, in any order.
func (g *generator) object(r *rand.Rand, members ...string) string {
	members = append(members, g.pick(r, "", "", `"doc":"a\tb é"`), g.pick(r, "", "", `"z":{"b":1.50,"a":[null,2e10]}`), g.pick(r, "", "", `"k":"v"`))
	members = slices.DeleteFunc(members, func(m string) bool { return m == "" })
	g.noise.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return "{" + strings.Join(members, ", ") + "}"
}

// generate returns a type, and the name that must be unique in a union.
func (g *generator) generate(seed uint64, depth int) (text, id string) {
	r := rand.New(rand.NewPCG(seed, 0))
	kinds := []string{"primitive", "primitive", "logical", "enum", "fixed", "reference", "array", "map", "union", "union", "record", "record", "record"}
	switch depth {
	case 0:
		kinds = kinds[7:]
	case 4:
		kinds = kinds[:6]
	}
	switch kind := g.pick(r, kinds...); kind {
	case "logical":
		id, logical, _ := strings.Cut(g.pick(r, `int "date"`, `long "timestamp-millis"`, `long "time-micros"`, `string "uuid"`, `bytes "decimal"`, `bytes "decimal"`), " ")
		return g.object(r, `"type":"`+id+`"`, `"logicalType":`+logical, `"precision":`+g.pick(r, "4", "9"), `"scale":`+g.pick(r, "0", "2", "5")), id
	case "array", "map":
		items, _ := g.generate(r.Uint64(), depth+1)
		return g.object(r, `"type":"`+kind+`"`, `"`+definingAttribute(kind)+`":`+items), kind
	case "union":
		return g.generateUnion(r, depth), kind
	case "record", "enum", "fixed":
		return g.generateNamed(r, kind, depth)
	case "reference":
		id = g.pick(r, append([]string{"null"}, g.defined...)...)
	default:
		id = g.pick(r, "null", "boolean", "int", "long", "float", "double", "bytes", "string")
	}
	return `"` + id + `"`, id
}

func (g *generator) generateUnion(r *rand.Rand, depth int) string {
	var branches []string
	seen := map[string]bool{"union": true}
	for range 4 {
		before := g.defined
		if text, id := g.generate(r.Uint64(), depth+1); g.pick(r, "keep", "keep", "drop") == "keep" && !seen[id] {
			branches, seen[id] = append(branches, text), true
		} else {
			g.defined = before
		}
	}
	return union(branches...)
}

func (g *generator) generateNamed(r *rand.Rand, kind string, depth int) (text, id string) {
	space, short := g.pick(r, "m", "n", "n.o"), g.pick(r, "A", "B", "C")
	if id = space + "." + short; slices.Contains(g.defined, id) {
		return `"` + id + `"`, id
	}
	g.defined = append(g.defined, id)
	var body string
	switch kind {
	case "fixed":
		body = `"size":` + g.pick(r, "4", "8") + g.pick(r, "", `,"logicalType":"decimal","precision":4`, `,"logicalType":"decimal","precision":5,"scale":1`)
	case "enum":
		body = `"symbols":` + g.pick(r, `["X"]`, `["X","Y"]`, `["Z","Y","X"]`) + g.pick(r, "", "", `,"default":"X"`)
	default:
		var fields []string
		for _, letter := range []string{"a", "b", "c"} {
			seed, label := r.Uint64(), g.pick(r, "", letter, letter, letter+"2")
			alias := g.pick(r, "", `"aliases":["old","`+map[string]string{letter: letter + "2", letter + "2": letter}[label]+`"]`)
			rest := g.object(r, `"name":"`+label+`"`, `"type":TYPE`, alias, g.pick(r, "", "", `"default":null`, `"default":1`), g.pick(r, "", `"order":"descending"`))
			if label != "" {
				fieldType, _ := g.generate(seed, depth+1)
				fields = append(fields, strings.Replace(rest, "TYPE", fieldType, 1))
			}
		}
		body = `"fields":` + union(fields...)
	}
	naming := g.pick(r, `"name":"`+id+`"`, `"name":"`+short+`","namespace":"`+space+`"`)
	return g.object(r, `"type":"`+kind+`"`, naming, body, g.pick(r, "", `"aliases":["B","A"]`, `"aliases":["m.C","n.A"]`)), id
}

type outcome struct{ Verdict, Reader, Writer string }

func runOracle(t *testing.T, pairs [][2]string) (outcomes []outcome) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	input, err := json.Marshal(pairs)
	if err != nil {
		t.Fatal(err)
	}
	run := func(program string, args ...string) []byte {
		var stderr bytes.Buffer
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(input), &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%.5000s%s", program, err, out, &stderr)
		}
		return out
	}
	run("mvn", "-q", "-B", "-U", "dependency:copy-dependencies", "-DoutputDirectory=jars")
	out := run("java", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join("jars", "*"), "Oracle.java")
	if err := json.Unmarshal(out, &outcomes); err != nil || len(outcomes) != len(pairs) {
		t.Fatalf("%d outcomes for %d pairs: %v", len(outcomes), len(pairs), err)
	}
	return outcomes
}

// TestInteropJava compares verdicts and texts with Apache Avro's. It needs Java and Maven. WEIR_SEED selects other pairs.
func TestInteropJava(t *testing.T) {
	const generated = 5000
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("WEIR_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	var pairs [][2]string
	for noise := rand.New(rand.NewPCG(seed, 0)); len(pairs) < generated; {
		shape := noise.Uint64()
		reader, _ := (&generator{noise: noise}).generate(shape, 0)
		writer, _ := (&generator{noise: noise}).generate(shape, 0)
		if mustParse(t, reader).Normalized() != mustParse(t, writer).Normalized() {
			pairs = append(pairs, [2]string{reader, writer})
		}
	}
	for _, c := range slices.Concat(printed, refused) {
		pairs = append(pairs, [2]string{c[0], c[0]})
	}
	for _, alias := range []string{"a", "b"} {
		ambiguous := record("R", field("a", fmt.Sprintf(`"int","aliases":[%q]`, alias)), field("b", `"int"`))
		pairs = append(pairs, [2]string{ambiguous, ambiguous})
	}
	// S is first compared inside a recursive branch that then fails.
	inner, later := field("s", record("S", field("r", `["null","R"]`))), field("b", `"S"`)
	pairs = append(pairs, [2]string{
		record("T", field("a", union(record("R", inner, field("new", `"int"`)), record("n.R"))), later),
		record("T", field("a", record("R", inner)), later),
	})
	counts := map[string]int{}
	for i, want := range runOracle(t, pairs) {
		got := outcome{Verdict: "INVALID"}
		if reader, err := Parse(source(pairs[i][0])); err == nil {
			writer := mustParse(t, pairs[i][1])
			got = outcome{"COMPATIBLE", reader.Text(), writer.Text()}
			for _, reason := range reader.CheckReads(writer) {
				got.Verdict = "INCOMPATIBLE"
				counts[reason.Kind]++
			}
		}
		if counts[got.Verdict]++; got != want {
			if counts["differences"]++; counts["differences"] <= 5 {
				t.Errorf("pair %d: %s\nWeir: %s\nJava: %s", i, pairs[i], got, want)
			}
		}
	}
	t.Logf("seed %d: %v", seed, counts)
	if min(counts["COMPATIBLE"], counts["INCOMPATIBLE"]) < generated/5 {
		t.Error("the generated pairs are too one-sided")
	}
}
