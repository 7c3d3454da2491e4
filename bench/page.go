package bench

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// highlight is a row of a workload that the summary shows.
type highlight struct {
	label    string
	workload string
	row      string
}

// stockClients are charted with their rate and CPU.
var stockClients = []highlight{
	{label: "Java producer, three nodes", workload: "cluster-java"},
	{label: "librdkafka producer, three nodes", workload: "kcat"},
	{label: "franz-go producer, three nodes", workload: "franz"},
	{label: "Java producer, one node", workload: "java"},
	{label: "Java consumer, one node", workload: "java-consumer"},
	{label: "librdkafka consumer, one node", workload: "kcat-consumer"},
}

var otherHighlights = []highlight{
	{"Latency (p99) of franz-go at 1,000 records/s", "franz-latency", "Acknowledged, p99"},
	{"Peak memory of three nodes under load", "franz", memoryRow},
	{"Memory of three idle nodes", "cluster-idle", "Memory"},
	{"Memory with 10,000 partitions, after a write to each", "many", "Memory after the writes"},
	{"Memory with 10,000 partitions, after a node's restart", "many", "Memory at the end"},
	{"Start to first response", "start", "Start to first response"},
	{"No writes after kill -9 of the active controller", "failover", "kill -9 of the active controller"},
}

func (f resultFile) row(workload, name string) *row {
	if res := f.find(workload); res != nil {
		return res.row(name)
	}
	return nil
}

// renderDocs returns the page and its chart by file name.
func renderDocs(f resultFile) (map[string]string, error) {
	results := f.Figures.Workloads
	if len(results) == 0 {
		return nil, errors.New("there are no results")
	}
	for _, r := range results {
		if r.Product != results[0].Product || r.Product == uncommitted {
			return nil, fmt.Errorf("%s measured product code %s and %s measured %s: the page shows only one committed version",
				results[0].Name, results[0].Product, r.Name, r.Product)
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, introduction, results[0].Commit, results[0].Date, f.Machine.CPUs, f.Machine.CPU, f.Machine.MemoryGB, f.Machine.Kernel)
	writeSummary(&b, f)
	b.WriteString(strings.ReplaceAll(method, "´", "`"))
	for _, g := range groups() {
		fmt.Fprintf(&b, "\n## %s\n", g.title)
		for _, w := range g.workloads {
			if res := f.find(w.name); res != nil || !w.optional {
				writeWorkload(&b, w, res)
			}
		}
	}
	b.WriteString(strings.ReplaceAll(instructions, "´", "`"))
	return map[string]string{"performance.md": b.String(), "performance.svg": chart(f)}, nil
}

const introduction = `# Performance

Weir at commit %s and Apache Kafka 4.3.1 under the same loads, measured on %s.
The machine had %d cores (%s), %d GB of memory and Linux %s.
Brokers and clients all ran on it and talked over loopback, so the ratios say more than the absolute figures.

## Summary

A ratio is Weir's median divided by Apache Kafka's. For rates higher is better, and for the rest lower.

![Weir's rate and CPU time with stock clients, relative to Apache Kafka](performance.svg)
`

// In these texts ´ stands for a backquote.
const (
	method = `
Reading costs Weir more when the records are older than a second: it [verifies their checksums](../internals/damage.md#detection) before it sends
them, which takes one more copy. Apache Kafka sends them unchecked.

Keep these limits in mind:

- Up to three JVMs and the clients share the cores. The ratios may differ on larger machines, which were not measured.
- In some loads the JVM was still compiling, which favours Weir. Their tables say so, and show how far the rounds differ.
- Apache Kafka's memory is mostly its heap of 1 GiB per node, which can be set lower.
- A killed process is the fastest failure to detect. [Availability](../operate/failures.md) has the pauses for frozen and dead machines.

## Method

- **Rounds.** Both systems stay up while they take turns, and the order is reversed every round. A cell shows the median, with the
  lowest and highest round in parentheses.
- **Warm-up.** Apache Kafka first runs a write load of 3 GB or more, and then each table's own load. Each ends when its CPU time stops
  falling by 5 % and the JIT compilers take less than a tenth of it, or after the round that passes a time limit. That is 30–160 s for
  the write load. For a table it is 7 s, or 20 s for the stock producers, offset commits, and the 16 KiB and latency loads on three nodes.
  Weir gets one round of the write load.
- **Between rounds** the topic is deleted, its files leave the disk and the page cache, and the system comes to rest. Up to 8 GiB of
  memory are written once before the run, because the first use of a page is slow on a virtual machine.
- **Settings.** Both have the same ´server.properties´ and otherwise their defaults; neither syncs each write to the disk. Apache Kafka
  has the heap (1 GiB) and the JVM options of its start script. Unless a table says otherwise, records have 1 KiB, are not
  compressed and are written with ´acks=all´, and on three nodes they have three replicas. The shared settings shorten the delays of
  deletion and of a group's first rebalance, and give the transaction log one replica. Except under "Large sizes", three nodes have
  one partition of offsets and no automatic leader balancing.
- **CPU** is the user and system time of all brokers, per 10⁹ bytes of values before compression. **Memory** is their resident size,
  without the page cache.
- **Clients.** Stock clients (Java, librdkafka and franz-go) take much of a small machine, which limits the rate of both systems.
  The benchmark's built-in client takes little: it sends batches that were encoded in advance, as an idempotent producer with up to
  five requests in flight.
- **Latency** at a fixed rate counts from when a record was due, so a stall counts for every record that it delays.
- **The floor** is a small Go server without a protocol. It reads requests of the same size from sockets, appends them to files and
  passes them to its replicas with ´sendfile´. It shows what the copies alone cost. It handles each request on its own, so a broker
  that replicates several at once can cost less.
`
	instructions = `
## Running the benchmark

´make bench´ needs Linux, Java 17, Maven, kcat, 15 GB of free disk and an idle machine. It takes about 45 minutes on two cores.
It writes this page, and the value of every round to ´test/results/bench.json´. The loads ´join´, ´latency´ and ´produce-lz4´ run only when they are named.

| option | effect |
|---|---|
| ´QUICK=1´ | the stock clients on three nodes in three shorter rounds, about 5 minutes; too short to warm Apache Kafka up |
| ´ONLY=franz,commits´ | only these loads or groups (´three´, ´one´, ´tls´, ´large´); updates this page if the code is the same |
| ´ONLY=… REPLACE=1´ | starts a new page with only these |
| ´BASELINE=path/to/weir´ | compares with another Weir binary instead of Apache Kafka |
| ´SYSTEM=weir´, ´ROUNDS=9´, ´SET=key=value,key=value´ | one system; a number of rounds; more broker settings, whose values cannot contain commas |
| ´SMALL=1´ | one tiny round of each load, to check that it runs |
| ´LOCK=file´ | holds a ´flock´ on the file while a group runs, so that other jobs can wait for it |

Other runs print their results and save them in the ignored folder test/out.
`
)

func writeSummary(b *strings.Builder, f resultFile) {
	var shown []highlight
	for _, h := range stockClients {
		shown = append(shown, highlight{h.label + ": rate", h.workload, rateRow}, highlight{h.label + ": CPU", h.workload, cpuRow})
	}
	b.WriteString("\n| | unit | Weir | Apache Kafka | ratio |\n|---|---|---:|---:|---:|\n")
	for _, h := range append(shown, otherHighlights...) {
		if r := f.row(h.workload, h.row); r != nil {
			fmt.Fprintf(b, "| %s | %s | %s | %s | %s |\n",
				h.label, r.Unit, readable(median(r.Samples[weirSide])), readable(median(r.Samples[kafkaSide])), r.ratioCell())
		}
	}
	var behind []string
	for _, g := range groups() {
		for _, w := range g.workloads {
			if rows := rowsBehind(f.find(w.name)); len(rows) > 0 {
				behind = append(behind, fmt.Sprintf("- %s: %s\n", w.title, strings.Join(rows, "; ")))
			}
		}
	}
	if len(behind) > 0 {
		b.WriteString("\nWeir's median is worse than Apache Kafka's in these rows of the tables below:\n\n" + strings.Join(behind, ""))
	}
}

func rowsBehind(res *result) (names []string) {
	if res == nil {
		return nil
	}
	for _, r := range res.Rows {
		if ratio, ok := r.ratio(kafkaSide); ok && !r.Neutral && (r.More && ratio < 1 || !r.More && ratio > 1) {
			names = append(names, fmt.Sprintf("%s (ratio %s)", r.Name, r.ratioCell()))
		}
	}
	return names
}

func writeWorkload(b *strings.Builder, w workload, res *result) {
	fmt.Fprintf(b, "\n### %s\n\n%s\n", w.title, w.about)
	if res == nil {
		fmt.Fprintf(b, "Not measured in this run (`ONLY=%s`).\n", w.name)
		return
	}
	fmt.Fprintf(b, "%s (`ONLY=%s`).\n\n", describeRounds(w, res), w.name)
	header := "| | unit | Weir |"
	if !w.weirOnly {
		header += " Apache Kafka | ratio |"
	}
	if w.floor != nil {
		header += " floor |"
	}
	fmt.Fprintf(b, "%s\n|---|---|%s\n", header, strings.Repeat("---:|", strings.Count(header, "|")-3))
	var counts []string
	for _, r := range res.Rows {
		if r.Unit == perRequest {
			counts = append(counts, readable(median(r.Samples[weirSide]))+" "+strings.ToLower(r.Name))
			continue
		}
		cells := []string{r.Name, r.Unit, r.cell(weirSide, readable)}
		if !w.weirOnly {
			cells = append(cells, r.cell(kafkaSide, readable), r.ratioCell())
		}
		if w.floor != nil {
			cells = append(cells, r.cell(floorSide, readable))
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
	}
	if len(counts) > 0 {
		fmt.Fprintf(b, "\nWeir per client request: %s.\n", strings.Join(counts, ", "))
	}
}

// disturbedPercent is the share of CPU time in other processes above which the page mentions it.
const disturbedPercent = 15

func describeRounds(w workload, res *result) string {
	rounds := func(n int) string {
		if n == 1 {
			return "1 round"
		}
		return fmt.Sprint(n, " rounds")
	}
	text := rounds(res.Rounds)
	switch {
	case w.weirOnly:
		text += ", Weir only"
	case res.WarmUpRounds == 0:
		text += " without a warm-up"
	case res.Steady:
		text += "; Apache Kafka stopped improving after " + rounds(res.WarmUpRounds) + " of warm-up"
	default:
		text += "; the time limit ended Apache Kafka's warm-up after " + rounds(res.WarmUpRounds)
	}
	if note := res.compilerNote(); note != "" {
		text += "; " + note
	}
	if res.OthersPercent > disturbedPercent {
		text += fmt.Sprintf("; the kernel and other processes took %.0f %% of the CPU time", res.OthersPercent)
	}
	return text
}

func (r *row) ratioCell() string {
	if ratio, ok := r.ratio(kafkaSide); ok && !r.Neutral {
		return readable(ratio)
	}
	return ""
}

// readable formats a value with thousands separators and three significant digits, or two below 1.
func readable(v float64) string {
	if v <= 0 {
		return "0"
	}
	magnitude := int(math.Floor(math.Log10(v)))
	if v < 1 {
		return strconv.FormatFloat(v, 'f', 1-magnitude, 64)
	}
	if v < 100 {
		return strconv.FormatFloat(v, 'f', 2-magnitude, 64)
	}
	step := math.Pow10(magnitude - 2)
	digits := []byte(strconv.FormatFloat(math.Round(v/step)*step, 'f', 0, 64))
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = slices.Insert(digits, i, ',')
	}
	return string(digits)
}
