package dumplog

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/records/schema"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/message"
	"weir/internal/ops/tool/internal/redact"
)

// parser reads a record for printing; nil is for what is not shown.
type parser func(batch.Record) (key, value *string, err error)

// chooseParser goes by the flags; the first of these counts. It is nil when none asks for keys and values.
func chooseParser(g *cli.Given, inMetadata bool) (parser, error) {
	for _, d := range []struct {
		flag string
		read func(schemas) parser
	}{
		{"offsets-decoder", func(s schemas) parser { return coordinator{s, "group"}.parse }},
		{"transaction-log-decoder", func(s schemas) parser { return coordinator{s, "transaction"}.parse }},
		{"cluster-metadata-decoder", func(s schemas) parser { return metadata{s}.parse }},
		{"remote-log-metadata-decoder", func(s schemas) parser { return remote{s}.parse }},
		{"share-group-state-decoder", func(s schemas) parser { return coordinator{s, "share"}.parse }},
	} {
		if g.Has(d.flag) {
			list, err := schema.Load(schema.Texts())
			return d.read(list), err
		}
	}
	if !g.Has("print-data-log") && !g.Has("key-decoder-class") && !g.Has("value-decoder-class") {
		return nil, nil
	}
	key, err := decoderOf(g.Value("key-decoder-class"))
	if err != nil {
		return nil, err
	}
	value, err := decoderOf(g.Value("value-decoder-class"))
	if err != nil {
		return nil, err
	}
	return func(r batch.Record) (*string, *string, error) {
		k, err := shown(r.Key, key)
		if err != nil {
			return nil, nil, err
		}
		v, err := shown(hideCredentials(r, inMetadata), value)
		return k, v, err
	}, nil
}

func shown(b []byte, decode func([]byte) (string, error)) (*string, error) {
	if b == nil {
		return nil, nil
	}
	s, err := decode(b)
	return &s, err
}

const decoders = "org.apache.kafka.tools.api."

// decoderOf stands for a Java class of Apache Kafka's; those of others cannot run here.
func decoderOf(class string) (func([]byte) (string, error), error) {
	switch strings.TrimPrefix(class, decoders) {
	case "", "StringDecoder":
		return func(b []byte) (string, error) { return text(b), nil }, nil
	case "DefaultDecoder":
		return func(b []byte) (string, error) { return hex.EncodeToString(b), nil }, nil
	case "LongDecoder":
		return func(b []byte) (string, error) {
			if len(b) < 8 {
				return "", short(b, 8)
			}
			return strconv.FormatInt(int64(binary.BigEndian.Uint64(b)), 10), nil
		}, nil
	case "IntegerDecoder":
		return func(b []byte) (string, error) {
			if len(b) < 4 {
				return "", short(b, 4)
			}
			return strconv.Itoa(int(int32(binary.BigEndian.Uint32(b)))), nil
		}, nil
	}
	return nil, &cli.Failure{Text: "Failed to load decoder class\n" + class, Code: 1,
		Hint: "there are " + decoders + "StringDecoder, LongDecoder, IntegerDecoder and DefaultDecoder; classes of your own need Java"}
}

func short(b []byte, want int) error {
	return &cli.Failure{Text: fmt.Sprintf("a key or value has %d bytes, the decoder needs %d", len(b), want), Hint: "StringDecoder reads any", Code: 1}
}

// coordinator reads the records of a coordinator's topic, whose schemas stand in one text.
type coordinator struct {
	messages schemas
	text     string
}

func (c coordinator) parse(r batch.Record) (key, value *string, err error) {
	if r.Key == nil {
		return nil, nil, cli.Failf("Failed to decode message at offset %d using the specified decoder (message had a missing key)", r.Offset)
	}
	k, v := c.show(r)
	if v == "" {
		return &k, nil, nil
	}
	return &k, &v, nil
}

// show returns a key that says what is wrong, and no value, when it cannot read one of them.
func (c coordinator) show(r batch.Record) (key, value string) {
	wrong := func(format string, args ...any) (string, string) {
		return fmt.Sprintf("Error at offset %d, skipping. ", r.Offset) + fmt.Sprintf(format, args...), ""
	}
	if len(r.Key) < 2 {
		return wrong("Could not read version from key's buffer.")
	}
	kind := int16(binary.BigEndian.Uint16(r.Key))
	m := c.messages.message(c.text, kind, "Key")
	if m == nil {
		return fmt.Sprintf("Unknown record type %d at offset %d, skipping.", kind, r.Offset), ""
	}
	if err := m.ReadFrom(r.Key[2:], 0); err != nil {
		return wrong("Could not read record with version %d from key's buffer due to: %v.", kind, err)
	}
	key = fmt.Sprintf(`{"type":"%d","data":%s}`, kind, m.AppendJSON(nil, 0))
	if r.Value == nil {
		return key, "<DELETE>"
	}
	if len(r.Value) < 2 {
		return wrong("Could not read version from value's buffer.")
	}
	version := int16(binary.BigEndian.Uint16(r.Value))
	m = c.messages.message(c.text, kind, "Value")
	if lowest, highest := m.VersionRange(); version < lowest || version > highest {
		return wrong("Found an unknown record version %d for %d type", version, kind)
	}
	if err := m.ReadFrom(r.Value[2:], version); err != nil {
		return wrong("Could not read record with version %d from value's buffer due to: %v.", version, err)
	}
	data := string(message.FormatState(m, version))
	if group, ok := m.(*records.GroupMetadataValue); ok && group.ProtocolType == "consumer" {
		data = consumers(data, group)
	}
	return key, fmt.Sprintf(`{"version":"%d","data":%s}`, version, data)
}

// metadata reads the records of the cluster metadata log.
type metadata struct{ messages schemas }

func (p metadata) parse(r batch.Record) (key, value *string, err error) {
	text := ""
	if m, version, err := framed(p.messages, "metadata", r.Value); err != nil {
		text = fmt.Sprintf("Error at %d, skipping. %v", r.Offset, err)
	} else {
		record := redact.Record(m.(records.Metadata))
		text = fmt.Sprintf(`{"type":"%s","version":%d,"data":%s}`, records.TypeName(record), version, record.AppendJSON(nil, version))
	}
	return nil, &text, nil
}

// control is what a control record says.
func control(r batch.Record) (string, error) {
	kind, err := records.ControlType(r.Key)
	if err != nil {
		return "", err
	}
	var m records.Message
	title := ""
	switch kind {
	case records.ControlAbort, records.ControlCommit:
		parsed, err := records.ParseControl(r.Key, r.Value)
		if err != nil {
			return "", err
		}
		verdict := "ABORT"
		if kind == records.ControlCommit {
			verdict = "COMMIT"
		}
		return fmt.Sprintf("endTxnMarker: %s coordinatorEpoch: %d", verdict, parsed.(records.EndTxn).CoordinatorEpoch), nil
	case records.ControlLeaderChange:
		m, title = new(records.LeaderChangeMessage), "LeaderChange: "
	case records.ControlSnapshotHeader:
		m, title = new(records.SnapshotHeaderRecord), "SnapshotHeader "
	case records.ControlSnapshotFooter:
		m, title = new(records.SnapshotFooterRecord), "SnapshotFooter "
	case records.ControlKRaftVersion:
		m, title = new(records.KRaftVersionRecord), "KRaftVersion "
	case records.ControlKRaftVoters:
		m, title = new(records.VotersRecord), "KRaftVoters "
	default:
		return fmt.Sprintf("controlType: UNKNOWN(%d)", kind), nil
	}
	version := int16(0) // all of them begin with it; Apache Kafka's tool reads each as 0 and fails on newer ones
	if len(r.Value) >= 2 {
		_, highest := m.VersionRange()
		version = min(max(int16(binary.BigEndian.Uint16(r.Value)), 0), highest)
	}
	if _, err := m.ReadPrefix(r.Value, version); err != nil {
		return "", err
	}
	return title + string(m.AppendJSON(nil, version)), nil
}
