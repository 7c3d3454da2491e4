package znodes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// producerIDBlockSize is the size of the blocks that controllers allocate.
const producerIDBlockSize = 1000

// Data returns a znode's content as Kafka 1.0 wrote it, or nil if it has none.
func (v View) Data(path string) []byte {
	n := v.parse(path)
	if !v.exists(n) {
		return nil
	}
	switch n.kind {
	case clusterID:
		return fmt.Appendf(nil, `{"version":"1","id":%s}`, encode(v.clusterID))
	case activeController:
		return fmt.Appendf(nil, `{"version":1,"brokerid":%d,"timestamp":"%d"}`, v.controller().ID, v.stamps.find(n.path).created.timeMs)
	case controllerEpoch:
		return []byte(formatID(v.img.Epoch))
	case producerIDBlock:
		next := v.img.NextProducerID() // the image does not record which broker has the block
		return fmt.Appendf(nil, `{"version":1,"broker":-1,"block_start":"%d","block_end":"%d"}`, max(0, next-producerIDBlockSize), next-1)
	case voter:
		c, _ := v.voter(n.id)
		addresses, protocols := encodeEndpoints(c.Endpoints)
		return fmt.Appendf(nil, `{"version":1,"endpoints":%s,"listener_security_protocol_map":%s,"kraft_version":%d}`,
			addresses, protocols, c.KRaftVersion)
	case broker:
		return encodeBroker(v.liveBroker(n.id), v.stamps.find(n.path).created.timeMs)
	case topic:
		t, _ := v.img.Topic(n.name)
		return encodeAssignment(t)
	case partitionState:
		// A real controller_epoch would change every partition with each election of a controller.
		p := v.partition(n.name, n.id)
		return fmt.Appendf(nil, `{"controller_epoch":1,"leader":%d,"version":1,"leader_epoch":%d,"isr":%s}`,
			p.Leader, p.LeaderEpoch, appendIDs(nil, p.ISR))
	case topicConfig, brokerConfig, quotaConfig:
		values := v.configs(n)
		if values == nil {
			values = map[string]string{}
		}
		return fmt.Appendf(nil, `{"version":1,"config":%s}`, encode(values))
	case reassignment:
		return encodeReassignment(v.img)
	}
	return nil
}

// encode writes strings, and slices and maps of them, which cannot fail.
func encode[T string | []string | map[string]string](value T) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic("BUG: " + err.Error())
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

func appendIDs(b []byte, ids []int32) []byte {
	b = append(b, '[')
	for _, id := range ids {
		b = append(strconv.AppendInt(b, int64(id), 10), ',')
	}
	return closeList(b, "]")
}

func closeList(b []byte, end string) []byte { return append(bytes.TrimSuffix(b, []byte(",")), end...) }

const plaintext int16 = 0

func encodeEndpoints(endpoints []image.Endpoint) (addresses, protocols []byte) {
	list, byName := []string{}, map[string]string{}
	for _, e := range endpoints {
		list = append(list, config.Listener{Name: e.Name, Host: strings.Trim(e.Host, "[]"), Port: int(e.Port)}.String())
		byName[e.Name] = e.ProtocolName()
	}
	return encode(list), encode(byName)
}

func encodeBroker(b *image.Broker, timeMs int64) []byte {
	addresses, protocols := encodeEndpoints(b.Endpoints)
	host, port := []byte("null"), -1
	if i := slices.IndexFunc(b.Endpoints, func(e image.Endpoint) bool { return e.Protocol == plaintext }); i >= 0 {
		host, port = encode(b.Endpoints[i].Host), int(b.Endpoints[i].Port)
	}
	var rack []byte
	if b.Rack != nil {
		rack = fmt.Appendf(nil, `"rack":%s,`, encode(*b.Rack))
	}
	return fmt.Appendf(nil,
		`{"listener_security_protocol_map":%s,"endpoints":%s,%s"jmx_port":-1,"host":%s,"timestamp":"%d","port":%d,"version":4}`,
		protocols, addresses, rack, host, timeMs, port)
}

func encodeAssignment(t *image.Topic) []byte {
	b := []byte(`{"version":1,"partitions":{`)
	for id, p := range t.Partitions() {
		b = append(appendIDs(fmt.Appendf(b, `"%d":`, id), p.Replicas), ',')
	}
	return closeList(b, "}}")
}

func encodeReassignment(img *image.Image) []byte {
	b := []byte(`{"version":1,"partitions":[`)
	for id, p := range img.Reassigning() {
		t, _ := img.TopicByID(id.Topic)
		b = fmt.Appendf(b, `{"topic":%s,"partition":%d,"replicas":%s},`, encode(t.Name), id.Partition, appendIDs(nil, target(p)))
	}
	return closeList(b, "]}")
}

// target returns the replicas that a partition is moving to, or nil.
func target(p *image.Partition) []int32 {
	if p == nil || !p.IsReassigning() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(p.Removing, id) })
}

// configs returns the values that a config znode shows. The caller does not modify them.
func (t *Tree) configs(n node) map[string]string {
	switch n.kind {
	case topicConfig:
		values := t.img.Configs(image.ResourceTopic, n.name)
		if values["min.insync.replicas"] == meaning.LoweredMinISR { // nobody has set it
			values = maps.Clone(values)
			delete(values, "min.insync.replicas")
		}
		return values
	case brokerConfig:
		return t.brokerConfigs(n.name)
	case quotaConfig:
		return t.quotas[n.path].values
	}
	return nil
}

func (t *Tree) brokerConfigs(resource string) map[string]string {
	values := maps.Clone(t.img.Configs(image.ResourceBroker, resource))
	maps.DeleteFunc(values, func(key, _ string) bool { return !showsBrokerKey(key) })
	if values["min.insync.replicas"] == meaning.BuiltInMinISR {
		values["min.insync.replicas"] = "2"
	}
	return values
}

// showsBrokerKey hides unknown keys, because a plugin's key may hold a secret.
func showsBrokerKey(name string) bool {
	k, _, known := config.BaseKey(name)
	return known && !k.Sensitive && k.Name != config.KeyZooKeeperChroot
}

func formatQuota(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }
