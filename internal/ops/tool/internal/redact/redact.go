// Package redact removes credentials from metadata records, for the tools that print them.
package redact

import (
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// Hidden stands for a text that is not shown.
const Hidden = "[hidden]"

// Record returns a copy of r without its credentials, or r itself if it has none.
func Record(r records.Metadata) records.Metadata {
	switch r := r.(type) {
	case *records.ConfigRecord:
		if r.Value != nil && isSecret(r) {
			shown := *r
			shown.Value = new(Hidden)
			return &shown
		}
	case *records.UserScramCredentialRecord: // enough to guess the password offline, or to pose as the server
		shown := *r
		shown.Salt, shown.StoredKey, shown.ServerKey = []byte{}, []byte{}, []byte{}
		return &shown
	}
	return r
}

// isSecret follows DescribeConfigs for brokers: an unknown key may be a plug-in's password.
func isSecret(r *records.ConfigRecord) bool {
	if mirror.IsKey(r.Name) {
		return mirror.IsSecret(r.Name)
	}
	if r.Name == config.KeyAdoptedExport || r.Name == config.KeyUncleanFromFiles { // Weir's own notes, which are no settings
		return false
	}
	key, _, known := config.BaseKey(r.Name)
	return r.ResourceType == image.ResourceBroker && (!known || key.Sensitive)
}
