package demo

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// view is everything that is shown.
type view struct {
	bootstrap []string
	registry  string
	dir       string
	nodes     []nodeView
	topic     topicView
	said      string // what came of the last command
}

const (
	commands = "k N kills node N, t N stops, s N starts, w N slows, q ends"
	usage    = "Type, then Enter: " + commands + "."
)

// Control sequences of terminals.
const (
	clearScreen  = "\x1b[H\x1b[2J"
	leavePrompt  = "\x1b7\x1b[?7l\x1b[4H\x1b[J" // save the cursor, cut long lines off, clear from the fourth line on
	backToPrompt = "\x1b[?7h\x1b8"
	nextLine     = "\x1b[E\x1b[K" // never scrolls, so lines past the bottom replace the last one
	belowAll     = "\x1b[999H\n"
)

// prompt asks for a command. On a screen it stands above the table, where redrawing does not touch what is being typed,
// nor a selection of the console's address.
func prompt(o Options, consoleURL string) {
	if o.Screen {
		fmt.Fprint(o.Out, clearScreen, "Console: ", consoleURL, "\n", usage, "\n> ")
	} else {
		fmt.Fprint(o.Out, "Console: ", consoleURL, "\n", usage, "\n")
	}
}

func show(o Options, v view) {
	if !o.Screen {
		v.write(o.Out)
		return
	}
	var b strings.Builder
	v.write(&b)
	fmt.Fprint(o.Out, leavePrompt, strings.ReplaceAll(strings.TrimSuffix(b.String(), "\n"), "\n", nextLine), backToPrompt)
}

// write shows the nodes, the partitions and the load.
func (v view) write(out io.Writer) {
	fmt.Fprintf(out, "%s\nbootstrap.servers=%s\ndata: %s\n%s\n", v.said, v.bootstrapLines(), v.dir, v.majorityWarning())
	t := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(t, "NODE\tADDRESS\tPID\tSTATE\tMEMORY\tLEADS\t")
	for _, n := range v.nodes {
		pid, memory, role := "-", "-", ""
		if n.pid != 0 {
			pid, memory = fmt.Sprint(n.pid), fmt.Sprintf("%d MB", n.memory>>20)
		}
		if int32(n.id) == v.topic.controller {
			role = "active controller"
		}
		fmt.Fprintf(t, "%d\t127.0.0.1:%d\t%s\t%s\t%s\t%d\t%s\n", n.id, n.port, pid, n.state, memory, v.leads(n.id), role)
	}
	tiers := ""
	if v.topic.tiers != nil {
		tiers = "OFFSETS"
	}
	fmt.Fprintln(t, "\nPARTITION\tLEADER\tREPLICAS\tIN SYNC\t"+tiers)
	for _, p := range v.topic.partitions {
		leader := fmt.Sprint(p.Leader)
		if p.Leader < 0 {
			leader = "none"
		}
		fmt.Fprintf(t, "%s-%d\t%s\t%s\t%s\t%s\n", topic, p.Partition, leader, list(p.Replicas), list(p.ISR), v.topic.tiers[p.Partition])
	}
	_ = t.Flush() // the table goes where the rest goes
	w := v.topic
	latency := ""
	if w.latency > 0 {
		latency = fmt.Sprintf(", %s each", w.latency.Round(time.Millisecond))
	}
	fmt.Fprintf(out, "\n%.0f records/s written (acks=all%s), %.0f/s read by group %s\n",
		w.writes, latency, w.reads, group)
	fmt.Fprintf(out, "%d acknowledged, %d failed; longest write gap since the last command: %s\n",
		w.acked, w.failed, w.gap.Round(time.Millisecond))
	fmt.Fprintln(out, "schema.registry.url="+v.registry)
	if w.err != "" {
		fmt.Fprintln(out, "last error:", w.err)
	}
}

// bootstrapLines fits the addresses into 80 columns, continued as in a properties file.
func (v view) bootstrapLines() string {
	var lines []string
	for addresses := range slices.Chunk(v.bootstrap, 3) {
		lines = append(lines, strings.Join(addresses, ","))
	}
	return strings.Join(lines, ",\\\n")
}

// majorityWarning stands above the tables, where a short terminal still shows it.
func (v view) majorityWarning() string {
	running := 0
	for _, n := range v.nodes {
		if isServing(n.state) {
			running++
		}
	}
	if running > len(v.nodes)/2 {
		return ""
	}
	return fmt.Sprintf("no majority of controllers (%d of %d run): leaders and ISRs cannot change", running, len(v.nodes))
}

func (v view) leads(id int) int {
	n := 0
	for _, p := range v.topic.partitions {
		if p.Leader == int32(id) {
			n++
		}
	}
	return n
}

func list(ids []int32) string {
	var out []string
	for _, id := range ids {
		out = append(out, fmt.Sprint(id))
	}
	return strings.Join(out, " ")
}
