// Package link copies everything but the records from a link's source: topics, partitions, topic configs, the groups' offsets and
// ACLs. Package plan decides what to change, and this package sends the requests.
//
// One broker runs each link, in rounds. A round takes an image first and asks the source afterwards, so what it reports about a
// topic's state rests on responses that are later than that state.
//
// While brokers disagree about the image, two may run a link. The controller accepts a new topic or partition only for a link and
// state that allow it, and the group coordinator accepts an offset only for the topic's current state. Changes of configs and ACLs
// have no such check, so they are sent only after the broker has caught up with the controller, and the next round corrects them.
//
//	manager.go    which links this broker runs
//	runner.go     the rounds of one link
//	status.go     its status and notices
//	topics.go     topics and partitions
//	reserve.go    names that must not be created automatically
//	configs.go    topic configs
//	groups.go     the groups' offsets in this cluster
//	commit.go     the requests that store them
//	hold.go       offsets that wait for records
//	release.go    offsets that the source no longer has
//	shares.go     the positions of share groups
//	read.go       the groups' offsets and the log ends at the source
//	agree.go      whether the source's brokers agree on the coordinators
//	hidden.go     whether the source's ACLs hide groups
//	schemas.go    whether they deny the registry's topic
//	acls.go       ACLs
//	inventory.go  this cluster's groups and transactional ids, which copied ACLs must not open
//	local.go      requests to this cluster
//	problem.go    errors, and their causes in a status
package link
