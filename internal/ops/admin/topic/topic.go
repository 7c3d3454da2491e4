// Package topic is the changes to a topic that commands and the console share. Each has a plan, which checks and
// previews it, and whose Run makes exactly that change.
//
//	create.go, grow.go, trim.go, delete.go  the changes
//	readers.go  whom they affect
//	locate.go   offsets across a change of leaders
package topic

import (
	"errors"
	"slices"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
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

var errNotTried = errors.New("it was left as it is, because an earlier request has failed")

// changeInBatches returns a result for each name, in their order. After a request has failed, it sends no other.
func changeInBatches(names []string, count int, send func([]string) ([]admin.TopicResult, error)) []admin.TopicResult {
	errs := map[string]error{}
	for _, name := range names {
		errs[name] = errNotTried
	}
	for batch := range slices.Chunk(names, count) {
		results, err := send(batch)
		if err != nil {
			for _, name := range batch {
				errs[name] = err
			}
			break
		}
		for _, r := range results {
			errs[r.Topic] = r.Err
		}
	}
	all := make([]admin.TopicResult, len(names))
	for i, name := range names {
		all[i] = admin.TopicResult{Topic: name, Err: errs[name]}
	}
	return all
}
