package compat

import (
	"testing"

	"weir/test/harness/testnode"
)

const (
	deadLetterTopic  = "dlq.queue"
	takesDeadLetters = "errors.deadletterqueue.group.enable"
)

// writeDeadLetter leaves a rejected record that waits for its queue, which is the state that share.version 2 added.
func (r release) writeDeadLetter(t *testing.T, binary string) {
	c := fixture{release: r, layout: deadLetters}.newCluster(t, binary)
	s := c.start(t)
	s.runTool("topic create", deadLetterTopic, "--config", takesDeadLetters+"=true")
	s.runTool("configs --alter --group", shareGroup,
		"--add-config", "errors.deadletterqueue.copy.record.enable=true,errors.deadletterqueue.topic.name="+deadLetterTopic)
	s.runTool("topic set --yes", deadLetterTopic, takesDeadLetters+"=false")
	testnode.Until(t, testnode.Patience, "the group has a coordinator", func() error {
		_, err := s.admin.FetchOffsets(t.Context(), shareGroup)
		return err
	})
	s.writeShareGroup()
	c.stop(t)
	c.save(t)
}

func (r release) deliverDeadLetter(t *testing.T, binary string) facts {
	s := fixture{release: r, layout: deadLetters}.restore(t, binary).start(t)
	s.awaitKeys(deadLetterTopic) // none yet
	s.runTool("topic set --yes", deadLetterTopic, takesDeadLetters+"=true")
	s.resumeShareGroup()
	s.awaitKeys(deadLetterTopic, "k")
	var f facts
	for _, h := range s.read(deadLetterTopic, 0, readCommitted)[0].Headers {
		f.addf("header %s=%s", h.Key, h.Value)
	}
	return f
}
