package convert

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// Export is the metadata of a converted cluster.
type Export struct {
	ClusterID string
	Chroot    string // "" or /path
	// Settings are the keys of the exporting broker's file that controllers need as well. None is a secret.
	Settings map[string]string
	// Image is what controllers install. It has no brokers and no leaders. Each leader epoch is one above ZooKeeper's, or 0
	// if the partition never had a leader, unless LeaderEpochs raises it.
	Image        *image.Image
	TimestampMs  int64           // of the last change in ZooKeeper
	GeneratedIDs map[string]bool // the topics that had no id in ZooKeeper
	Deleted      []string        // the topics that were left out because their deletion was pending
	Secrets      []string        // the encrypted settings that were left out, as BROKER/KEY or <default>/KEY
	Choices
}

// listenerKeys serve only to check a dedicated controller's login.
var listenerKeys = []string{
	"inter.broker.listener.name", "security.inter.broker.protocol", "listener.security.protocol.map", "sasl.mechanism.inter.broker.protocol",
}

func controllerSettings(broker map[string]string) map[string]string {
	settings := map[string]string{}
	for _, key := range append([]string{
		"authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found", "min.insync.replicas", "unclean.leader.election.enable",
		"delete.topic.enable", "num.partitions", "default.replication.factor", "auto.leader.rebalance.enable",
		"leader.imbalance.check.interval.seconds", "offsets.topic.replication.factor", "transaction.state.log.replication.factor",
		"log.message.timestamp.difference.max.ms", "log.message.timestamp.before.max.ms", "log.message.timestamp.after.max.ms",
	}, listenerKeys...) {
		if value, set := broker[key]; set {
			settings[key] = config.Trim(value)
		}
	}
	return settings
}

// What the image cannot hold precedes it as ConfigRecords of the resource type UNKNOWN, so that any reader of snapshots can
// print an export. These notes are never installed.
const (
	noteType     int8 = 0
	noteResource      = meaning.ExportResource

	noteClusterID = "cluster.id"
	noteChroot    = "chroot"
	noteSetting   = "setting"
	noteTimestamp = "timestamp"
	noteGenerated = "generated.topic.id"
	noteDeleted   = "deleted.topic"
	noteSecret    = "encrypted.setting"
	noteNoACLs    = "without.acls"
	noteEpoch     = "leader.epoch"
)

// Records yields the content of an export file.
func (e *Export) Records(yield func(records.Versioned) bool) {
	note := func(key string, values ...string) bool {
		for _, value := range values {
			if !yield(image.ConfigRecord(image.Resource{Type: noteType, Name: noteResource}, key, &value)) {
				return false
			}
		}
		return true
	}
	var settings []string
	for _, key := range slices.Sorted(maps.Keys(e.Settings)) {
		settings = append(settings, key+"="+e.Settings[key])
	}
	if note(noteClusterID, e.ClusterID) && note(noteChroot, e.Chroot) && note(noteSetting, settings...) &&
		note(noteTimestamp, strconv.FormatInt(e.TimestampMs, 10)) &&
		note(noteGenerated, slices.Sorted(maps.Keys(e.GeneratedIDs))...) && note(noteDeleted, e.Deleted...) && note(noteSecret, e.Secrets...) &&
		note(noteEpoch, e.FormatLeaderEpochs()...) && (!e.WithoutACLs || note(noteNoACLs, "true")) {
		e.Image.Records(yield)
	}
}

// FromRecords is the reverse of Records.
func FromRecords(recs []records.Versioned) (*Export, error) {
	e, delta := &Export{Settings: map[string]string{}, GeneratedIDs: map[string]bool{}}, image.NewDelta(image.New())
	for _, v := range recs {
		var err error
		if r, ok := v.Record.(*records.ConfigRecord); ok && r.ResourceType == noteType {
			err = e.readNote(r)
		} else {
			err = delta.Replay(v)
		}
		if err != nil {
			return nil, err
		}
	}
	if e.Image = delta.Image(); e.ClusterID == "" || e.Image.Features().Metadata == 0 {
		return nil, errors.New("it is a snapshot, but not an export of weir adopt")
	}
	return e, nil
}

func (e *Export) readNote(r *records.ConfigRecord) (err error) {
	if r.ResourceName != noteResource || r.Value == nil {
		return errors.New("it has a setting of an unknown resource")
	}
	switch value := *r.Value; r.Name {
	case noteClusterID:
		e.ClusterID = value
	case noteChroot:
		e.Chroot = value
	case noteSetting:
		key, value, _ := strings.Cut(value, "=")
		e.Settings[key] = value
	case noteTimestamp:
		e.TimestampMs, err = strconv.ParseInt(value, 10, 64)
	case noteGenerated:
		e.GeneratedIDs[value] = true
	case noteDeleted:
		e.Deleted = append(e.Deleted, value)
	case noteSecret:
		e.Secrets = append(e.Secrets, value)
	case noteNoACLs:
		e.WithoutACLs = true
	case noteEpoch:
		err = e.AddLeaderEpoch(value)
	default:
		err = fmt.Errorf("it has the entry %q, which only a later release of Weir knows", r.Name)
	}
	return err
}

// AddLeaderEpoch parses TOPIC=N. Of two values for a topic, the higher counts.
func (c *Choices) AddLeaderEpoch(text string) error {
	const bits = 30 // leaves room for later elections
	topic, number, _ := strings.Cut(text, "=")
	epoch, err := strconv.ParseUint(number, 10, bits)
	if err != nil {
		return fmt.Errorf("the leader epoch %q is not of the form TOPIC=N, with N below %d", text, 1<<bits)
	}
	if c.LeaderEpochs == nil {
		c.LeaderEpochs = map[string]int32{}
	}
	c.LeaderEpochs[topic] = max(c.LeaderEpochs[topic], int32(epoch))
	return nil
}

// FormatLeaderEpochs is the reverse of AddLeaderEpoch.
func (c *Choices) FormatLeaderEpochs() (texts []string) {
	for _, topic := range slices.Sorted(maps.Keys(c.LeaderEpochs)) {
		texts = append(texts, fmt.Sprintf("%s=%d", topic, c.LeaderEpochs[topic]))
	}
	return texts
}

// Digest identifies the export: it is the SHA-256 of its records, in hexadecimal.
func (e *Export) Digest() string {
	hash := sha256.New()
	var b []byte
	for v := range e.Records {
		b = records.AppendMetadata(b[:0], v)
		b = binary.BigEndian.AppendUint32(b, uint32(len(b)))
		hash.Write(b)
	}
	return hex.EncodeToString(hash.Sum(nil))
}
