package dumplog

import (
	"path/filepath"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/ops/tool/internal/redact"
)

func isMetadataFile(path string) bool {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return filepath.Ext(path) == ".checkpoint" || strings.HasPrefix(filepath.Base(filepath.Dir(path)), "__cluster_metadata-")
}

// hideCredentials returns the value that a plain decoder may print. Segments get copied elsewhere, so a metadata record is
// recognized by its content. In a file that is known to hold metadata, a record that cannot be read is hidden as a whole.
func hideCredentials(r batch.Record, inMetadata bool) []byte {
	if r.Value == nil || r.Key != nil && !inMetadata {
		return r.Value
	}
	v, err := records.ParseMetadata(r.Value)
	if _, unknown := v.Record.(*records.Unknown); err != nil || unknown {
		if inMetadata {
			return []byte(redact.Hidden)
		}
		return r.Value
	}
	if redacted := redact.Record(v.Record); redacted != v.Record {
		return records.AppendMetadata(nil, records.Versioned{Record: redacted, Version: v.Version})
	}
	return r.Value
}
