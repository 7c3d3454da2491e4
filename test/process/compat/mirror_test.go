package compat

import (
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// restoreSource returns the link's source, which admits it only with its stored password.
func (r release) restoreSource(t *testing.T, binary string) *cluster {
	c := r.restoreAt(t, binary, mirrorSourcePorts)
	c.broker.SetProp(t, "super.users", c.broker.Prop("super.users")+";User:"+users[0].name)
	return c
}

// writeLink leaves a link that has copied every codec, a raised log start offset, an open transaction and a group's offset.
func (r release) writeLink(t *testing.T, binary string) {
	source, c := r.restoreSource(t, binary).start(t), fixture{release: r, layout: mirroring}.newCluster(t, binary)
	s := c.start(t)
	s.runTool("mirror --create --name dr --topics events.*,transactions --groups empty,classic --throttle 10MB",
		"--source-bootstrap-server", source.cluster.saslAddr, "--source-command-config", source.loginFile(users[0]))
	s.awaitCopy(source, "events", "transactions")
	testnode.Until(t, testnode.Patience, "an offset is copied", func() error {
		if offsets, err := s.admin.FetchOffsets(t.Context(), "classic"); err != nil || len(offsets) == 0 {
			return errors.Join(errors.New("none yet"), err)
		}
		return nil
	})
	c.stop(t)
	c.save(t)
}

// awaitCopy waits until partition 0 of each topic ends where the source's does.
func (s *session) awaitCopy(source *session, topics ...string) {
	t := s.t
	want, err := source.admin.ListEndOffsets(t.Context(), topics...)
	check(t, err, want.Error())
	testnode.Until(t, testnode.Patience, "the mirrors catch up", func() error {
		got, err := s.admin.ListEndOffsets(t.Context(), topics...)
		for _, topic := range topics {
			if err == nil && got[topic][0].Offset != want[topic][0].Offset {
				err = fmt.Errorf("got %+v, want %+v", got[topic][0], want[topic][0])
			}
		}
		return err
	})
}

var unknownLag = regexp.MustCompile(`"(lag\w*|groupsAgeMs)": *null`)

// resumeAndPromote checks that the link copies what the source got in the meantime, and that a promotion ends it.
func (r release) resumeAndPromote(t *testing.T, binary string) facts {
	source := r.restoreSource(t, binary).start(t)
	source.commitOpenTransaction()
	last := source.produce(source.client, "events", "meanwhile", []byte("v"))
	source.createTopic("events-new", 1, nil)
	source.produce(source.client, "events-new", "meanwhile", []byte("v"))

	s := fixture{release: r, layout: mirroring}.restore(t, binary).start(t)
	s.awaitCopy(source, "events", "events-new", "transactions")
	s.awaitKeys("transactions", "committed", "open")
	testnode.Until(t, testnode.Patience, "the link knows its lag", func() error {
		if out := s.runTool("mirror --describe --name dr --output json"); unknownLag.MatchString(out) {
			return errors.New(out)
		}
		return nil
	})
	s.runTool("mirror --promote --name dr --quiet-period 1ms --timeout 1m --execute")
	source.runTool("mirror --reverse --name dr", "--source-bootstrap-server", s.node.Addr)
	if offset := s.produce(s.client, "events", "promoted", []byte("v")); offset != last+1 {
		t.Errorf("the first write got offset %d, but the source's last was %d", offset, last)
	}
	expectNoDamage(t, s.node.LogText(t))
	return s.offsetState("classic", "empty")
}

// failOver leaves the source stopped, so everything that it finds was stored by the release.
func (r release) failOver(t *testing.T, binary string) facts {
	r.restoreSource(t, binary) // keeps other tests' sources away from the address
	s := fixture{release: r, layout: mirroring}.restore(t, binary).start(t)
	f := append(s.topicState(), s.offsetState("classic")...)
	if s.newClient().ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr() == nil {
		t.Error("a mirror took a write")
	}
	s.runTool("mirror --failover --name dr --execute")
	s.produce(s.client, "transactions", "failed-over", []byte("v"))
	s.awaitKeys("transactions", "committed", "failed-over")
	return f
}
