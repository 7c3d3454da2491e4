package fuzz

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
)

// refine sets the fields whose plausible values depend on other fields.
func (g *generator) refine(req kmsg.Request) {
	switch r := req.(type) {
	case *kmsg.EnvelopeRequest:
		r.RequestData = encode("enclosed", g.request(pick(g, g.forwardable...)))[4:]
	case *kmsg.BrokerRegistrationRequest:
		if g.chance(0.8) {
			r.Features, r.IsMigratingZkBroker = slices.Clone(g.features), false
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if g.chance(0.4) {
			r.MemberEpoch, r.Topics = 0, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		}
	case *kmsg.JoinGroupRequest:
		if g.chance(0.4) {
			r.MemberID = ""
		}
	case *kmsg.InitProducerIDRequest:
		if g.sequence = 0; g.chance(0.5) {
			r.ProducerID, r.ProducerEpoch = -1, -1
		}
	case *kmsg.CreatePartitionsRequest:
		if len(r.Topics) > 0 && g.chance(0.7) {
			r.Topics[0].Assignment = nil
		}
	case *kmsg.CreateTopicsRequest:
		for i := range r.Topics {
			t := &r.Topics[i]
			if g.chance(0.7) {
				t.ReplicaAssignment = nil
			} else if g.chance(0.8) {
				t.NumPartitions, t.ReplicationFactor = -1, -1
			}
			for j := range t.Configs {
				g.setConfig(kmsg.ConfigResourceTypeTopic, &t.Configs[j].Name, t.Configs[j].Value)
			}
		}
	case *kmsg.DescribeConfigsRequest:
		for i := range r.Resources {
			x := &r.Resources[i]
			if g.setResource(x.ResourceType, &x.ResourceName); g.chance(0.7) {
				x.ConfigNames = nil
			}
		}
	case *kmsg.AlterConfigsRequest:
		for i, x := range r.Resources {
			g.setResource(x.ResourceType, &r.Resources[i].ResourceName)
			for j := range x.Configs {
				g.setConfig(x.ResourceType, &x.Configs[j].Name, x.Configs[j].Value)
			}
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for i, x := range r.Resources {
			g.setResource(x.ResourceType, &r.Resources[i].ResourceName)
			for j := range x.Configs {
				g.setConfig(x.ResourceType, &x.Configs[j].Name, x.Configs[j].Value)
			}
		}
	}
}

func (g *generator) setResource(kind kmsg.ConfigResourceType, name *string) {
	switch {
	case g.chance(g.extreme):
	case kind == kmsg.ConfigResourceTypeBroker, kind == kmsg.ConfigResourceTypeBrokerLogger:
		*name = pick(g, "1", "1", "")
	case kind == kmsg.ConfigResourceTypeGroupConfig:
		*name = g.plausibleString("Group")
	}
}

func (g *generator) setConfig(kind kmsg.ConfigResourceType, name, value *string) {
	if len(g.configs[kind]) == 0 || g.chance(g.extreme) {
		return
	}
	key := pick(g, g.configs[kind]...)
	switch *name = key.Name; {
	case value == nil || g.chance(g.extreme):
	case key.ConfigType == kmsg.ConfigTypeBoolean:
		*value = pick(g, "true", "false")
	case key.ConfigType == kmsg.ConfigTypeInt:
		*value = strconv.FormatInt(g.extremeInt(32), 10)
	case key.ConfigType == kmsg.ConfigTypeLong:
		*value = strconv.FormatInt(g.extremeInt(64), 10)
	case key.ConfigType == kmsg.ConfigTypeDouble:
		*value = pick(g, "0", "1", "-1", "1e-300", "1e300", "NaN", "Infinity")
	default:
		*value = pick(g, "compact", "compact,delete", "gzip", "zstd", "uncompressed", "LogAppendTime", "*", "0:1", "WARN", "client_id=.*")
	}
}

// restrain disarms the requests whose correct outcome would fail the test: those that remove the only broker, and those that
// create thousands of partitions or settings, which the node must then keep. It also spares the topics that make other
// requests meaningful.
func (g *generator) restrain(req kmsg.Request) {
	v := reflect.ValueOf(req).Elem()
	if id := v.FieldByName("BrokerID"); id.IsValid() && id.Int() == 1 {
		id.SetInt(2)
	}
	large := g.bulk
	many := func(partitions int32) bool { return partitions > 100 && partitions <= 10_100 } // more are refused
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		large = large || slices.ContainsFunc(r.Topics, func(t kmsg.CreateTopicsRequestTopic) bool { return many(t.NumPartitions) })
	case *kmsg.CreatePartitionsRequest:
		large = large || slices.ContainsFunc(r.Topics, func(t kmsg.CreatePartitionsRequestTopic) bool { return many(t.Count) })
	case *kmsg.StreamsGroupHeartbeatRequest:
		wide := func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) bool {
			return slices.ContainsFunc(s.RepartitionSourceTopics, func(t kmsg.TopicInfo) bool { return many(t.NumPartitions) })
		}
		if r.Topology != nil && (large || slices.ContainsFunc(r.Topology.Subtopologies, wide)) {
			// Internal topics are not created while a source topic is missing.
			r.Topology.Subtopologies = append(r.Topology.Subtopologies,
				kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "blocked", SourceTopics: list("never-created")})
		}
	case *kmsg.MetadataRequest:
		if many(int32(len(r.Topics))) {
			r.Topics = r.Topics[:20]
		}
	case *kmsg.DeleteTopicsRequest:
		r.TopicNames = slices.DeleteFunc(r.TopicNames, func(name string) bool { return name == "t0" || name == "t1" })
		r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool {
			return slices.Contains(g.topicIDs[:2], t.TopicID) || t.Topic != nil && (*t.Topic == "t0" || *t.Topic == "t1")
		})
	}
	if validate := v.FieldByName("ValidateOnly"); large && validate.IsValid() {
		validate.SetBool(true)
		if g.api.key == kmsg.CreateTopics {
			req.SetVersion(max(g.api.version, 1)) // v0 lacks the flag
		}
	}
}

// isSafeBrokerConfig reports whether the fuzzer may set a broker's key: not if it can hold an address or a path, and not if it
// is meant to keep clients out.
func isSafeBrokerConfig(key configKey) bool {
	scalar := list(kmsg.ConfigTypeBoolean, kmsg.ConfigTypeInt, kmsg.ConfigTypeLong, kmsg.ConfigTypeDouble)
	return !key.ReadOnly && slices.Contains(scalar, key.ConfigType) && !strings.Contains(key.Name, "connection") &&
		!strings.HasSuffix(key.Name, "port")
}

func (g *generator) bytes(name string, extreme bool) []byte {
	var embedded interface{ AppendTo([]byte) []byte }
	switch {
	case extreme:
		return slices.Repeat(list(pick[byte](g, 0, 0x7f, 0xff)), pick(g, 0, 0, 1, 13, 61, 70_000, 70_000, 2<<20))
	case name == "Records":
		return g.records()
	case name == "Metrics": // OTLP: resources that each have one empty scope
		return slices.Repeat([]byte("\x0a\x04\x0a\x00\x12\x00"), pick(g, 1, 1, 2, 100_000))
	case name == "RequestPrincipal":
		return []byte("\x00\x00\x05User\x02u\x00\x00")
	case name == "Metadata":
		embedded = new(kmsg.ConsumerMemberMetadata)
	case name == "MemberAssignment":
		embedded = new(kmsg.ConsumerMemberAssignment)
	default:
		return nil
	}
	g.fill(reflect.ValueOf(embedded).Elem(), "")
	return embedded.AppendTo(nil)
}

// records returns a batch or a message set with a correct checksum.
func (g *generator) records() []byte {
	o := batch.NewOptions()
	o.Codec = pick(g, batch.None, batch.None, batch.Gzip, batch.Snappy, batch.Lz4, batch.Zstd)
	if g.chance(0.4) {
		g.fill(reflect.ValueOf(&o.ProducerID).Elem(), "ProducerID")
		g.fill(reflect.ValueOf(&o.ProducerEpoch).Elem(), "ProducerEpoch")
		o.BaseSequence, o.Transactional = pick(g, 0, g.sequence), g.chance(0.5)
	}
	b := batch.NewBuilder(o)
	for range pick(g, 1, 1, 3, 20) {
		timestamp, value, headers := time.Now().UnixMilli(), pick(g, nil, []byte{}, []byte("value")), g.IntN(2)
		if g.chance(g.extreme) {
			timestamp = g.extremeInt(64)
		}
		if g.chance(g.extreme / 20) {
			value, headers = make([]byte, pick(g, 70_000, 900_000, g.maxBulkBytes)), pick(g, 0, pick(g, g.lengths...))
		}
		b.Append(timestamp, list(byte(g.IntN(5))), value, make([]batch.Header, headers))
		g.sequence++
	}
	raw := b.Build()
	if g.api.version < 3 {
		if old, err := batch.DownConvert(nil, raw, int8(g.IntN(2)), nil); err == nil { // not with zstd
			return old
		}
	}
	// Offset and size of the header's numbers, except length, magic and checksum.
	for _, f := range [][2]int{{0, 8}, {12, 4}, {21, 2}, {23, 4}, {27, 8}, {35, 8}, {43, 8}, {51, 2}, {53, 4}, {57, 4}} {
		if g.chance(g.extreme / 2) {
			copy(raw[f[0]:], binary.BigEndian.AppendUint64(nil, uint64(g.extremeInt(8*f[1])))[8-f[1]:])
		}
	}
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}
