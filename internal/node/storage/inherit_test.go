package storage

import (
	"slices"
	"testing"

	"weir/internal/node/storage/audit"
)

func TestCopyInheritsOnlyAPrefixThatItLacksToo(t *testing.T) {
	const firstBase = 5
	for finding, inherited := range map[audit.Finding]bool{
		{Kind: audit.MissingPrefix, End: firstBase}:     true,
		{Kind: audit.MissingPrefix, End: firstBase + 1}: false,
		{Kind: audit.Gap, Offset: 1, End: firstBase}:    false,
	} {
		source, duplicate := newEnv(t, nil).log, newEnv(t, nil).log
		check(t, source.RestartAt(firstBase))
		check(t, duplicate.RestartAt(firstBase))
		source.start.checkpoint.Store(0) // no deletion explains the prefix
		source.auditor.result.Store(&auditResult{findings: audit.Findings{finding}})
		check(t, duplicate.Inherit(source))
		if slices.Contains(duplicate.auditor.findings(), finding) != inherited {
			t.Errorf("%+v: the copy has the findings %+v", finding, duplicate.auditor.findings())
		}
	}
}
