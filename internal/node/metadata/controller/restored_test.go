package controller

import (
	"testing"

	"weir/internal/node/metadata/hold"
)

func TestRestoredTopicGetsItsRetentionBack(t *testing.T) {
	const (
		off       = "own retention.ms=-1 retention.bytes=-1"
		protected = "@ weir.protection.topic.own=true"
		rule      = "@ weir.topic.rule.min.retention.ms=9000"
	)
	for _, x := range []struct{ before, guard, change, refusal string }{
		{off, protected, "own retention.ms=5000 retention.bytes=700", ""},
		{off, protected, "own retention.ms retention.bytes", ""},
		{off, protected, "own segment.ms=1000", ""},
		{off, rule, "own retention.ms=5000 retention.bytes=700", ""},

		{off, protected, "own retention.ms=4999 retention.bytes=700", "retention.ms"},
		{off, protected, "own retention.ms=5000 retention.bytes=699", "retention.bytes"},
		{off, rule, "own retention.ms=4999", "min.retention.ms"},
		{"own retention.ms=9000 retention.bytes=-1", protected, "own retention.ms=5000", "retention.ms"},
		{"own retention.ms=-1 retention.bytes=900", protected, "own retention.bytes=700", "retention.bytes"},
	} {
		t.Run(x.before+" and "+x.guard+" then "+x.change, func(t *testing.T) {
			e := newPolicyEnv(t)
			e.change(x.before, "")
			e.change("@ "+hold.RetentionPrefix(e.own)+"5000.700=true", "")
			e.change(x.guard, "")
			e.change(x.change, x.refusal)
		})
	}
}

func TestHoldDoesNotLiftAProtection(t *testing.T) {
	e := newPolicyEnv(t)
	e.change("own retention.ms=-1 retention.bytes=-1", "")
	e.change("@ weir.protection.topic.own=true weir.protection.topic.m=true", "")
	e.change("@ "+hold.RetentionPrefix(e.own)+"1.1=true", "Only a restore")
	e.change("@ "+hold.RetentionPrefix(e.m)+"1.1=true", "")
	e.change("@ "+hold.TombstonesKey(e.own)+"=true", "")
	e.change("own retention.ms=1", "retention.ms")
}
