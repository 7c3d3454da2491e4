package fuzz

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/test/harness/testnode"
)

// generator fills requests by reflection. Most fields get a plausible value, chosen by the field's name or taken from an earlier
// response, so that the extreme values in the other fields get past validation.
type generator struct {
	*world
	*rand.Rand
	self        int            // numbers this client's group, transaction and broker
	learned     map[string]any // by field name
	sequence    int32
	quorumEpoch int64
	groupState

	// Of the current request.
	api     endpoint
	extreme float64 // the probability that a field is extreme
	bulk    bool    // one array has been made very long
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

func (g *generator) chance(p float64) bool { return g.Float64() < p }

func (g *generator) request(api endpoint) kmsg.Request {
	g.api, g.extreme, g.bulk = api, pick(g, 0, 0.03, 0.1, 0.1, 0.3, 0.7), false
	req := kmsg.RequestForKey(int16(api.key))
	v := reflect.ValueOf(req).Elem()
	g.fill(v, "")
	req.SetVersion(api.version)
	g.refine(req)
	g.refineMember(req)
	if g.chance(0.02) {
		g.lengthen(req, v)
	}
	g.restrain(req)
	return req
}

func (g *generator) fill(v reflect.Value, name string) {
	if owned, ok := g.ownedValue(name); ok && v.Kind() != reflect.Pointer {
		v.Set(reflect.ValueOf(owned))
		return
	}
	extreme := g.chance(g.extreme)
	if known, ok := g.learned[name]; ok && !extreme && reflect.TypeOf(known) == v.Type() && g.chance(0.85) {
		v.Set(reflect.ValueOf(known))
		return
	}
	switch p := v.Addr().Interface().(type) {
	case *kmsg.Tags:
		if extreme && g.chance(0.2) {
			p.Set(pick[uint32](g, 100, math.MaxInt32), make([]byte, pick(g, 0, 1, 1000)))
		}
	case *string:
		if *p = g.plausibleString(name); extreme {
			*p = g.extremeString()
		}
	case *[]byte:
		*p = g.bytes(name, extreme)
	case *[16]byte:
		*p = g.uuid(name, extreme)
	case *bool:
		*p = g.chance(0.3)
	default:
		g.fillByKind(v, name, extreme)
	}
}

func (g *generator) fillByKind(v reflect.Value, name string, extreme bool) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			g.fill(v.Field(i), v.Type().Field(i).Name)
		}
	case reflect.Pointer:
		rare := slices.Contains(list("InstanceID", "Cursor", "SubscribedTopicRegex", "TransactionID"), name)
		if rare && g.chance(0.25) || !rare && !extreme {
			v.Set(reflect.New(v.Type().Elem()))
			g.fill(v.Elem(), name)
		}
	case reflect.Slice:
		n := pick(g, 1, 1, 1, 2)
		if g.api.isQuorum() {
			n = 1
		}
		if extreme {
			n = pick(g, -1, 0, 3, 5)
		}
		if n >= 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range n {
			g.fill(v.Index(i), name)
		}
	case reflect.Float64:
		v.SetFloat(pick(g, 0, 1, -1, math.MaxFloat64, math.NaN()))
	default:
		if v.SetInt(g.plausibleInt(name)); extreme {
			v.SetInt(g.extremeInt(v.Type().Bits()))
		}
	}
}

// ownedValue returns the value of a field that the node may dial or open. Such fields are never extreme.
func (g *generator) ownedValue(name string) (any, bool) {
	switch name {
	case "Host":
		return "127.0.0.1", true
	case "ClientHostAddress":
		return []byte{127, 0, 0, 1}, true
	case "Port":
		return g.sinkPort, true
	case "Dir":
		return pick(g, g.dirs...), true
	}
	return nil, false
}

func (g *generator) extremeInt(bits int) int64 {
	most := int64(1)<<(bits-1) - 1
	return pick(g, 0, 1, 2, -1, -2, most, most, most-1, most/2+1, -most, -most-1, g.Int64N(most), g.Int64N(100))
}

// extremeString returns nothing that leaves a directory, since topic names become file names.
func (g *generator) extremeString() string {
	if g.chance(0.5) {
		return pick(g, "", "", " ", "\x00", "caf\xe9", "a\n\x1b[0m", "%s%d", "名前", "-1", "(", `\Q`, "a,,a", "__consumer_offsets",
			"__transaction_state", "__cluster_metadata")
	}
	unit := pick(g, "a", "a", "a", "\xff", "é", "a,", "[a-z]{1000}", ".*", `\pL`)
	length := pick(g, 249, 250, 255, 4096, wire.MaxString-27, wire.MaxString)
	return strings.Repeat(unit, length/len(unit))
}

func (g *generator) plausibleString(name string) string {
	own := strconv.Itoa(pick(g, g.self, g.self, g.self, g.self, 0))
	switch name {
	case "Topic", "TopicNames", "SourceTopics", "SubscribedTopicNames", "ResourceName":
		if g.api.isQuorum() {
			return "__cluster_metadata"
		}
		return pick(g, "t0", "t0", "t1", "t2", "new.0", "new_0", "new1")
	case "Group", "Groups", "GroupID", "GroupIDs", "CoordinatorKey", "CoordinatorKeys":
		return g.groupPrefix() + own
	case "TransactionID", "TransactionalID", "TransactionalIDs":
		return "txn" + own
	case "MemberID":
		return pick(g, "", "member"+own)
	case "ClusterID":
		return testnode.ClusterID
	case "ProtocolType":
		return "consumer"
	case "Protocol", "ServerAssignor":
		return pick(g, "range", "range", "range", "uniform")
	case "Name":
		if g.api.key == kmsg.JoinGroup {
			return pick(g, "range", "range", "sticky")
		}
		return pick(g, "CONTROLLER", "PLAINTEXT")
	case "Feature":
		return pick(g, g.features...).Name
	case "SubscribedTopicRegex", "TransactionalIDPattern":
		return pick(g, "t.*", "new.*", "")
	case "StatesFilter", "StateFilters", "TypesFilter":
		return pick(g, "Stable", "Empty", "Ongoing", "classic", "consumer", "share", "streams")
	}
	return "x" + own
}

func (g *generator) plausibleInt(name string) int64 {
	if g.api.isQuorum() && strings.HasSuffix(name, "Epoch") {
		return g.quorumEpoch + pick[int64](g, 0, 0, 0, 0, 1)
	}
	broker := int64(g.self + 2)
	switch name {
	case "Partition", "Partitions":
		return pick[int64](g, 0, 0, 0, 0, 1, 2)
	case "BrokerID", "ControllerID":
		return broker
	case "Replicas", "NewISR", "VoterID", "LeaderID", "CandidateID":
		return pick(g, 1, broker)
	case "ReplicaID", "ID":
		return pick(g, -1, -1, broker)
	case "Acks", "ReplicationFactor":
		return pick[int64](g, -1, 1)
	case "NumPartitions", "Count", "MaxVersionLevel", "FetchOffset", "Offset":
		return g.Int64N(6)
	case "CurrentLeaderEpoch", "LastFetchedEpoch", "SessionEpoch", "ProducerID", "Generation":
		return pick[int64](g, -1, -1, -1, 0, 1)
	case "MaxRecords", "BatchSize":
		return pick[int64](g, 1, 5, 500)
	case "Timestamp":
		return g.Int64N(9) - 6
	case "MaxBytes", "PartitionMaxBytes", "CurrentMetadataOffset":
		return 1 << 20
	case "MaxWaitMillis", "RebalanceTimeoutMillis":
		return 5
	case "TimeoutMillis", "SessionTimeoutMillis", "TransactionTimeoutMillis":
		return pick[int64](g, 500, 5000)
	case "ResourceType", "ResourceTypes":
		return pick[int64](g, 2, 2, 2, 4, 4, 8, 16, 32)
	}
	return pick[int64](g, 0, 0, 0, 1, 1, 2, 3)
}

func (g *generator) uuid(name string, extreme bool) [16]byte {
	switch {
	case extreme:
		return pick(g, [16]byte{}, [16]byte{15: 1}, [16]byte{15: 2}, [16]byte{0xff, byte(g.Uint32())})
	case name == "VoterDirectoryID" && g.api.isQuorum():
		return [16]byte{}
	case name != "TopicID":
		return [16]byte{1, byte(g.self), pick[byte](g, 0, 0, 1)}
	case g.api.isQuorum():
		return [16]byte{15: 1}
	case (g.api.key == kmsg.Metadata || g.api.key == kmsg.DeleteTopics) && g.chance(0.7):
		return [16]byte{}
	}
	return pick(g, g.topicIDs...)
}

// maxKeyBytes bounds the memory of the keys of one long array.
const maxKeyBytes = 256 << 20

// lengthen makes one array of the request very long, by repeating its first element as it is or with distinct keys.
func (g *generator) lengthen(req kmsg.Request, v reflect.Value) {
	var arrays []reflect.Value
	walk(v, "", func(v reflect.Value, _ string) {
		if v.Kind() == reflect.Slice && v.Len() > 0 && v.Type().Elem().Kind() != reflect.Uint8 {
			arrays = append(arrays, v)
		}
	})
	if len(arrays) == 0 {
		return
	}
	array := pick(g, arrays...)
	before := len(req.AppendTo(nil))
	array.Set(reflect.Append(array, array.Index(0)))
	each := len(req.AppendTo(nil)) - before
	if each == 0 {
		return // not in this version
	}
	n, distinct := max(min(pick(g, g.lengths...), g.maxBulkBytes/each), 1), g.chance(0.6)
	if distinct {
		// Each element gets its own copy of its keys, also of those that this version does not encode.
		walk(array.Index(0), "", func(v reflect.Value, _ string) {
			if v.Kind() == reflect.String && v.Len() > 0 {
				n = min(n, maxKeyBytes/v.Len())
			}
		})
	}
	long := reflect.MakeSlice(array.Type(), n, n)
	for i := range n {
		if long.Index(i).Set(array.Index(0)); distinct && i > 0 {
			g.setKey(long.Index(i), i)
		}
	}
	array.Set(long)
	g.bulk = true
}

// setKey makes the leading fields of an array element unique to i.
func (g *generator) setKey(v reflect.Value, i int) {
	switch p := v.Addr().Interface().(type) {
	case *string:
		*p = (*p)[:min(len(*p), wire.MaxString-10)] + strconv.Itoa(i)
	case **string:
		*p = new("k" + strconv.Itoa(i))
	case *[16]byte:
		if *p != [16]byte{} {
			binary.BigEndian.PutUint32(p[4:], uint32(i))
		}
	case *int32, *int64:
		v.SetInt(int64(i))
	}
	for f := 0; v.Kind() == reflect.Struct && f < min(v.NumField(), 2); f++ {
		if _, owned := g.ownedValue(v.Type().Field(f).Name); !owned && v.Field(f).CanSet() {
			g.setKey(v.Field(f), i)
		}
	}
}

// walk visits the fields of a message, and of the first element of each array.
func walk(v reflect.Value, name string, visit func(v reflect.Value, name string)) {
	visit(v, name)
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		walk(v.Elem(), name, visit)
	case v.Kind() == reflect.Slice && v.Len() > 0:
		walk(v.Index(0), name, visit)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), v.Type().Field(i).Name, visit)
		}
	}
}

// learn keeps the ids and epochs that a response assigns, and reports whether it has no error code.
func (g *generator) learn(res kmsg.Response) (accepted bool) {
	accepted = true
	g.learnMember(res)
	assigns := slices.Contains(list(kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat, kmsg.InitProducerID, kmsg.EndTxn, kmsg.Fetch,
		kmsg.BrokerRegistration), kmsg.Key(res.Key()))
	walk(reflect.ValueOf(res), "", func(v reflect.Value, name string) {
		switch name {
		case "ErrorCode":
			accepted = accepted && v.Int() == 0
		case "LeaderEpoch":
			if g.api.isQuorum() && v.Int() > 0 {
				g.quorumEpoch = v.Int()
			}
		case "MemberID", "Generation", "MemberEpoch", "ProducerID", "ProducerEpoch", "SessionID", "BrokerEpoch":
			if assigns && (v.Kind() == reflect.String && v.Len() > 0 || accepted && v.CanInt() && v.Int() >= 0) {
				g.learned[name] = v.Interface()
			}
		}
	})
	return accepted
}
