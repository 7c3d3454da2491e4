// Package znodes shows a metadata image as the tree that Kafka kept in ZooKeeper, and translates the writes of that era's tools
// into Kafka requests. Znodes are computed on demand; only the positions of their last changes are stored. The package is pure.
//
// node.go parses paths, view.go and data.go read, tree.go and changes.go follow the metadata log, and plan.go, topics.go and
// configs.go translate writes.
package znodes

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/node/metadata/image"
)

// kind is the role of a path in Kafka's tree.
type kind uint8

const (
	unknown kind = iota
	aboveChroot
	directory // always exists and has no data
	clusterID
	activeController
	controllerEpoch
	producerIDBlock
	voter
	broker
	topic
	partitionList
	partition
	partitionState
	topicConfig
	brokerConfig
	quotaConfig
	userClientList
	configChange
	topicDeletion
	reassignment
	preferredElection
)

// Paths below the chroot.
const (
	pathController      = "/controller"
	pathControllerEpoch = "/controller_epoch"
	pathProducerIDBlock = "/latest_producer_id_block"
	pathVoters          = "/controllers"
	pathBrokers         = "/brokers/ids"
	pathTopics          = "/brokers/topics"
	pathTopicConfigs    = "/config/topics"
	pathBrokerConfigs   = "/config/brokers"
	pathClientConfigs   = "/config/clients"
	pathUserConfigs     = "/config/users"
	pathReassignment    = "/admin/reassign_partitions"

	defaultEntity = "<default>"
)

// node is a parsed path. It need not exist.
type node struct {
	kind   kind
	path   string // below the chroot, whose own path is empty; absolute for aboveChroot
	name   string // of a topic, or of a broker's config resource
	id     int32  // of a broker, voter or partition
	entity image.QuotaEntity
}

// fixedChildren returns the names that a directory can have whatever the cluster contains, and false if path is no directory.
func fixedChildren(path string) ([]string, bool) {
	switch path {
	case "":
		return []string{
			"admin", "brokers", "cluster", "config", "consumers", "controller", "controller_epoch", "controllers",
			"isr_change_notification", "latest_producer_id_block", "log_dir_event_notification",
		}, true
	case "/admin":
		return []string{"delete_topics", "reassign_partitions"}, true
	case "/brokers":
		return []string{"ids", "seqid", "topics"}, true
	case "/cluster":
		return []string{"id"}, true
	case "/config":
		return []string{"brokers", "changes", "clients", "topics", "users"}, true
	case "/admin/delete_topics", "/brokers/seqid", "/config/changes", "/consumers", "/isr_change_notification", "/log_dir_event_notification",
		pathVoters, pathBrokers, pathTopics, pathTopicConfigs, pathBrokerConfigs, pathClientConfigs, pathUserConfigs:
		return nil, true
	}
	return nil, false
}

// parseBelow parses a path below the chroot.
func parseBelow(path string) node {
	n := node{path: path}
	switch path {
	case "/cluster/id":
		n.kind = clusterID
	case pathController:
		n.kind = activeController
	case pathControllerEpoch:
		n.kind = controllerEpoch
	case pathProducerIDBlock:
		n.kind = producerIDBlock
	case pathReassignment:
		n.kind = reassignment
	case "/admin/preferred_replica_election":
		n.kind = preferredElection
	default:
		if _, ok := fixedChildren(path); ok {
			n.kind = directory
		} else {
			n.kind = n.parseNamed()
		}
	}
	return n
}

// parseNamed parses the paths that contain a name or number.
func (n *node) parseNamed() kind {
	var rest string
	below := func(dir string) (ok bool) {
		rest, ok = strings.CutPrefix(n.path, dir+"/")
		return ok
	}
	leaf := func(dir string) bool { return below(dir) && !strings.Contains(rest, "/") }
	switch {
	case below(pathTopics):
		return n.parseTopic(strings.SplitN(rest, "/", 4))
	case below(pathUserConfigs):
		return n.parseUser(strings.SplitN(rest, "/", 4))
	case leaf(pathBrokers) && n.parseID(rest):
		return broker
	case leaf(pathVoters) && n.parseID(rest):
		return voter
	case leaf(pathTopicConfigs):
		n.name = rest
		return topicConfig
	case leaf(pathBrokerConfigs) && rest == defaultEntity:
		return brokerConfig
	case leaf(pathBrokerConfigs) && n.parseID(rest):
		n.name = rest
		return brokerConfig
	case leaf(pathClientConfigs) && parseQuotaName(rest, &n.entity.ClientID):
		return quotaConfig
	case leaf("/config/changes") && strings.HasPrefix(rest, "config_change_"):
		return configChange
	case leaf("/admin/delete_topics"):
		n.name = rest
		return topicDeletion
	}
	return unknown
}

func (n *node) parseTopic(parts []string) kind {
	n.name = parts[0]
	switch {
	case len(parts) == 1:
		return topic
	case parts[1] != "partitions":
		return unknown
	case len(parts) == 2:
		return partitionList
	case !n.parseID(parts[2]):
		return unknown
	case len(parts) == 3:
		return partition
	case parts[3] == "state":
		return partitionState
	}
	return unknown
}

func (n *node) parseUser(parts []string) kind {
	switch {
	case !parseQuotaName(parts[0], &n.entity.User):
		return unknown
	case len(parts) == 1:
		return quotaConfig
	case parts[1] != "clients":
		return unknown
	case len(parts) == 2:
		return userClientList
	case len(parts) == 3 && parseQuotaName(parts[2], &n.entity.ClientID):
		return quotaConfig
	}
	return unknown
}

func (n *node) parseID(text string) (ok bool) {
	n.id, ok = parseID(text)
	return ok
}

// parseID accepts only the canonical form, so that each znode has one path.
func parseID(text string) (int32, bool) {
	id, err := strconv.ParseInt(text, 10, 32)
	return int32(id), err == nil && id >= 0 && formatID(int32(id)) == text
}

func formatID(id int32) string { return strconv.Itoa(int(id)) }

// formatQuotaName percent-encodes a name as Kafka does. It returns false for the names that cannot be part of a path.
func formatQuotaName(name image.QuotaName) (string, bool) {
	if name.Default {
		return defaultEntity, true
	}
	var b strings.Builder
	for _, c := range []byte(name.Name) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '-' || c == '_' {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String(), name.Name != "" && name.Name != "." && name.Name != ".."
}

// parseQuotaName accepts only what formatQuotaName writes.
func parseQuotaName(text string, name *image.QuotaName) bool {
	if text == defaultEntity {
		*name = image.QuotaNameOf(nil)
		return true
	}
	var decoded []byte
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '%' && i+2 < len(text) {
			code, err := strconv.ParseUint(text[i+1:i+3], 16, 8)
			if err != nil {
				return false
			}
			c, i = byte(code), i+2
		}
		decoded = append(decoded, c)
	}
	*name = image.QuotaNameOf(new(string(decoded)))
	canonical, ok := formatQuotaName(*name)
	return ok && canonical == text
}

// quotaPath returns the path of an entity's znode, or false if it has none.
func quotaPath(e image.QuotaEntity) (string, bool) {
	user, userOK := formatQuotaName(e.User)
	client, clientOK := formatQuotaName(e.ClientID)
	switch {
	case e.IP.Present:
		return "", false
	case !e.User.Present:
		return pathClientConfigs + "/" + client, clientOK
	case !e.ClientID.Present:
		return pathUserConfigs + "/" + user, userOK
	}
	return pathUserConfigs + "/" + user + "/clients/" + client, userOK && clientOK
}
