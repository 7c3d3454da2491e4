package znodes

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

const (
	maxPendingBytes = 64 << 10 // of one connection
	pendingOverhead = 256
)

func (n node) isConfig() bool {
	return n.kind == topicConfig || n.kind == brokerConfig || n.kind == quotaConfig
}

// decodeConfig requires the "config" object, so that a payload of another shape does not remove every value.
func decodeConfig(data []byte) (map[string]string, error) {
	var doc struct {
		Config map[string]*string `json:"config"`
	}
	if err := decode(data, &doc); err != nil {
		return nil, err
	}
	if doc.Config == nil {
		return nil, invalid(`the data has no "config" object; example: {"version":1,"config":{}}`)
	}
	values := make(map[string]string, len(doc.Config))
	for _, key := range slices.Sorted(maps.Keys(doc.Config)) {
		if doc.Config[key] == nil {
			return nil, invalid("the value of %s is null", key)
		}
		values[key] = *doc.Config[key]
	}
	return values, nil
}

// configEdit sets a key, or removes it if value is nil.
type configEdit struct {
	key   string
	value *string
}

func (p *Plan) writeConfig(n node, data []byte) (kmsg.Request, error) {
	if len(data) == 0 && !p.view.exists(n) { // created as the parent of another znode
		return nil, nil
	}
	values, err := decodeConfig(data)
	if err != nil {
		return nil, err
	}
	if n.kind == topicConfig && !p.view.seesTopic(n.name) {
		return nil, p.Session.hold(n.name, pendingConfig{values, len(data) + pendingOverhead})
	}
	if n.kind == topicConfig {
		delete(p.Session.pending, n.name)
	}
	edits := p.editsTo(n, values)
	p.Session.readPath, p.Session.readValues = n.path, values
	switch {
	case len(edits) == 0:
		return nil, nil
	case n.kind == topicConfig:
		return alterConfigs(kmsg.ConfigResourceTypeTopic, n.name, edits), nil
	case n.kind == quotaConfig:
		return alterQuotas(n, edits)
	}
	for _, e := range edits {
		if !showsBrokerKey(e.key) {
			return nil, forbidden("the broker key " + e.key + " is sensitive or unknown; use kafka-configs.sh --bootstrap-server")
		}
	}
	return alterConfigs(kmsg.ConfigResourceTypeBroker, n.name, edits), nil
}

func (v View) visibleConfigs(n node) map[string]string {
	if !v.exists(n) {
		return nil
	}
	return v.configs(n)
}

// editsTo returns the edits that give a znode these values. They remove only what the client could see.
func (p *Plan) editsTo(n node, values map[string]string) []configEdit {
	current := p.view.visibleConfigs(n)
	var edits []configEdit
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if old, ok := current[key]; !ok || old != values[key] {
			edits = append(edits, configEdit{key, new(values[key])})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(current)) {
		_, kept := values[key]
		if _, read := p.Session.readValues[key]; !kept && (read || p.Session.readPath != n.path) {
			edits = append(edits, configEdit{key, nil})
		}
	}
	return edits
}

func (s *Session) hold(topic string, c pendingConfig) error {
	if why := config.InvalidTopicName(topic); why != "" {
		return invalid("%s", why)
	}
	delete(s.pending, topic)
	total := c.bytes
	for _, other := range s.pending {
		total += other.bytes
	}
	if total > maxPendingBytes {
		return invalid("a connection may hold %d bytes of configurations for topics that do not exist yet", maxPendingBytes)
	}
	if s.pending == nil {
		s.pending = map[string]pendingConfig{}
	}
	s.pending[topic] = c
	return nil
}

func alterConfigs(kind kmsg.ConfigResourceType, name string, edits []configEdit) kmsg.Request {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, e := range edits {
		op := kmsg.IncrementalAlterConfigOpSet
		if e.value == nil {
			op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: e.key, Op: op, Value: e.value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	return req
}

func alterQuotas(n node, edits []configEdit) (kmsg.Request, error) {
	var entry kmsg.AlterClientQuotasRequestEntry
	for kind, name := range n.entity.Parts {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: name.Nullable()})
	}
	for _, e := range edits {
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: e.key, Remove: e.value == nil}
		if strings.HasPrefix(e.key, "SCRAM-") {
			return nil, forbidden("credentials cannot be set through ZooKeeper; use kafka-configs.sh --bootstrap-server")
		}
		if e.value != nil {
			var err error
			if op.Value, err = strconv.ParseFloat(strings.TrimSpace(*e.value), 64); err != nil {
				return nil, invalid("the value of the quota %s is not a number", e.key)
			}
		}
		entry.Ops = append(entry.Ops, op)
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries = append(req.Entries, entry)
	return req, nil
}

// checkNotification accepts the znode with which tools announce a changed config. It is not stored: brokers have the change
// from the metadata log. A notification for a topic that does not exist fails, because its config was not stored either.
func (p *Plan) checkNotification(_ node, data []byte) (kmsg.Request, error) {
	var doc struct {
		Path string `json:"entity_path"` // version 2
		Type string `json:"entity_type"` // version 1
		Name string `json:"entity_name"`
	}
	if err := decode(data, &doc); err != nil {
		return nil, err
	}
	if doc.Path == "" {
		doc.Path = doc.Type + "/" + doc.Name
	}
	switch n := parseBelow("/config/" + doc.Path); {
	case !n.isConfig():
		return nil, invalid("the notification names no topic, broker, client or user")
	case n.kind == topicConfig && !p.view.seesTopic(n.name):
		return nil, invalid("topic %s does not exist, or the client may not describe it, so its configuration was not changed", n.name)
	case n.kind == topicConfig && len(p.Session.pending[n.name].values) > 0:
		return nil, invalid("topic %s was created by another client meanwhile, so its configuration was not changed", n.name)
	}
	return nil, nil
}

func storeChroot(n node, _ []byte) (kmsg.Request, error) {
	if why := config.InvalidChroot(n.path); why != "" {
		return nil, invalid("%s", why)
	}
	return alterConfigs(kmsg.ConfigResourceTypeBroker, "", []configEdit{{config.KeyZooKeeperChroot, &n.path}}), nil
}
