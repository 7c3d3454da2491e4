package bench

import "os/exec"

func idle(b *Bench) {
	b.settle()
	b.putMemory("Memory", 0)
}

// restart measures from the start of the process to its first response, on a little data and after a clean stop.
func restart(b *Bench) func() {
	b.fill(b.keptTopic(partitions, 1), defaultLoad, 10<<20)
	return func() {
		b.System.Stop(b.T)
		b.put(figure{Name: "Start to first response", Unit: "s", goal: 1.0 / 15}, b.start())
	}
}

// listTopics runs each system's own topics tool.
func listTopics(b *Bench) func() {
	b.keptTopic(1, 1)
	return func() {
		cmd := exec.Command(b.binary(), "topics")
		if b.side == kafkaSide {
			cmd = b.javaTool("kafka-topics")
		}
		cmd.Args = append(cmd.Args, "--bootstrap-server", b.System.Bootstrap()[0], "--list")
		b.put(figure{Name: "Time", Unit: "s", goal: 1.0 / 40}, timed(func() { b.output(cmd) }))
	}
}
