package controller

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/datadriven"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// TestPartitionRules runs each block of scenario commands on a new cluster of four brokers. The block's first line
// gives the stored state of partition t-0.
func TestPartitionRules(t *testing.T) {
	datadriven.RunTest(t, "rules/partitions.txt", func(t *testing.T, d *datadriven.TestData) string {
		a := args{t, d}
		e := newEnv(int16(a.int("metadata", 30)), !a.has("no-elr"))
		run := func(line string) {
			cmd, cmdArgs, err := datadriven.ParseLine(line)
			if err != nil || commands[cmd] == nil {
				d.Fatalf(t, "invalid command %q: %v", line, err)
			}
			commands[cmd](e, t, &datadriven.TestData{Pos: d.Pos, Cmd: cmd, CmdArgs: cmdArgs})
		}
		run("failover")
		for id := 1; id <= 4; id++ {
			run(fmt.Sprintf("register %d dirs=%d", id, a.int("dirs", 1)))
		}
		run("heartbeat brokers=(1,2,3,4)")
		for _, id := range a.list("down") {
			run("dead brokers=" + id)
		}
		e.apply(Result{Records: givenPartition(a, e.img.Features().PartitionVersion())})
		e.out.Reset()
		for _, line := range lines(d) {
			run(line)
		}
		return e.out.String()
	})
}

func givenPartition(a args, version int16) []records.Versioned {
	p := &records.PartitionRecord{
		TopicID:                uuid.UUID{0: 1},
		Leader:                 int32(a.int("leader", 1)),
		Replicas:               a.ints("replicas"),
		ISR:                    a.ints("isr"),
		AddingReplicas:         a.ints("adding"),
		RemovingReplicas:       a.ints("removing"),
		EligibleLeaderReplicas: a.ints("elr"),
	}
	if version > 0 {
		for _, id := range p.Replicas {
			p.Directories = append(p.Directories, dir(int(id), 1))
		}
	}
	topic := image.Resource{Type: image.ResourceTopic, Name: "t"}
	return []records.Versioned{
		{Record: &records.TopicRecord{Name: topic.Name, TopicID: p.TopicID}},
		{Record: p, Version: version},
		image.ConfigRecord(topic, keyMinISR, new(a.str("min-isr", "1"))),
		image.ConfigRecord(topic, keyUnclean, new(fmt.Sprint(a.has("unclean")))),
	}
}
