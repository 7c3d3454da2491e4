// Package topic is the changes to a topic that commands and the console share. Each has a plan, which checks and
// previews it, and whose Run makes exactly that change.
//
//	create.go, grow.go, trim.go, delete.go  the changes
//	readers.go  whom they affect
//	locate.go   offsets across a change of leaders
package topic

import (
	"weir/internal/admin"
	"weir/internal/config"
)

// refuseInternal refuses the topics whose content only the brokers may change.
func refuseInternal(t admin.Topic) error {
	if t.Internal || admin.InternalContent(t.Name) != "" {
		return admin.Refusef("%s holds the state of the brokers, so it must stay as it is", t.Name)
	}
	return nil
}

func warnOfSchemas(p *admin.Preview, t admin.Topic) {
	if t.Name == config.RegistryTopic {
		p.Warnf(admin.RiskDeletesRecords,
			"%s holds the schema registry's schemas. Without them, Avro and Protobuf records cannot be decoded.",
			t.Name)
	}
}
