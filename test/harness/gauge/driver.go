package gauge

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Driver is a program that runs any number of named clients of one library. It creates each at its first command:
//
//	send CLIENT TOPIC PARTITION KEY VALUE     writes a record asynchronously
//	emit CLIENT TOPIC PARTITION KEY VALUE     does so with acks=0, the default of kafka-go; no other library has it
//	commit CLIENT TOPIC PARTITION KEY VALUE   writes a record in a transaction; a new producer follows a failure
//	abort CLIENT TOPIC PARTITION KEY VALUE    does the same, but aborts the transaction
//	consume CLIENT TOPIC,...                  reads as the only member of the group CLIENT
//	reread CLIENT TOPIC,...                   does the same from the start
//	lookup CLIENT TOPIC GROUP                 lets an admin client describe the topic, and read the group's offsets
//	                                          and the end offsets, as a lag monitor does
//
// Each topic has its own thread, so a call that blocks holds up no other topic. The program prints "ready", and then:
//
//	CLIENT acked PARTITION VALUE
//	CLIENT failed PARTITION VALUE TEXT
//	CLIENT read PARTITION VALUE OFFSET
//	CLIENT found                              after a lookup that succeeded
//	CLIENT error TEXT
type Driver struct {
	input io.Writer
	ready chan struct{}
	ended chan struct{}
	log   func() string
}

// Listener receives a driver's output, on one goroutine.
type Listener struct {
	OnLine func(client, rest string)
	OnExit func(log string)
}

// StartDriver runs cmd with the arguments LIBRARY SERVERS [KEY=VALUE ...] until the test ends.
// The key "file" names the output of weir user settings, which then replaces SERVERS.
// The Go program has it compiled in instead.
func StartDriver(t *testing.T, spec Spec, cmd *exec.Cmd, listener Listener) *Driver {
	t.Helper()
	cmd.Args = slices.Concat(cmd.Args, []string{string(spec.Library), strings.Join(spec.Servers, ",")}, spec.Settings)
	in, err := cmd.StdinPipe()
	failOn(t, err)
	out, err := cmd.StdoutPipe()
	failOn(t, err)
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	d := &Driver{input: in, ready: make(chan struct{}), ended: make(chan struct{})}
	d.log = StartProcess(t, spec.Name, cmd)
	reading.Go(func() {
		defer close(d.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if lines.Text() == "ready" {
				close(d.ready)
				continue
			}
			client, rest, _ := strings.Cut(lines.Text(), " ")
			listener.OnLine(client, rest)
		}
		listener.OnExit(d.log())
	})
	return d
}

// AwaitReady waits until the program takes commands.
func (d *Driver) AwaitReady(t *testing.T) {
	t.Helper()
	select {
	case <-d.ready:
	case <-d.ended:
		t.Fatalf("the driver has ended:\n%s", d.log())
	case <-time.After(startLimit):
		t.Fatalf("the driver did not start:\n%s", d.log())
	}
}

// Send gives the program a command.
func (d *Driver) Send(words ...any) {
	fmt.Fprintln(d.input, words...) // fails only if the program has ended, which OnExit reports
}
