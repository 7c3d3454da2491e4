package backup

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
)

// Summary is the part of a point that can be read cheaply, and without its encryption key.
type Summary struct {
	// Number counts the points from 1. It is also the number of the run that wrote the point.
	Number int64 `json:"number"`
	// Time is when the run began to read offsets and ends. The point holds all that was committed before.
	Time      time.Time `json:"time"`
	ClusterID string    `json:"clusterId"`

	TopicCount     int   `json:"topicCount"`
	PartitionCount int   `json:"partitionCount"`
	Bytes          int64 `json:"bytes"`
	// Incomplete is set if the point has Faults.
	Incomplete bool `json:"incomplete,omitempty"`
	// EmptiedAfter is the number of the last point before topics with nine tenths of the records disappeared, or 0.
	// Later points repeat it for as long as that point is kept, however much the cluster grows again.
	EmptiedAfter int64 `json:"emptiedAfter,omitempty"`
	// Keep is the run's --keep, or 0.
	Keep time.Duration `json:"keepNanos,omitempty"`
}

// Point is what a cluster held at one time.
type Point struct {
	Summary
	// Finished is a time by which all the point's records had been written. It is zero for releases up to 0.6.
	Finished time.Time `json:"finished,omitzero"`

	Topics   []Topic   `json:"topics"`
	Groups   []Group   `json:"groups,omitempty"`
	Settings []Setting `json:"settings,omitempty"`
	ACLs     []ACL     `json:"acls,omitempty"`
	Quotas   []Quota   `json:"quotas,omitempty"`
	Users    []User    `json:"users,omitempty"`

	// Omissions are sentences that say what the run had no way to include, such as users.
	Omissions []string `json:"omissions,omitempty"`
	// Faults are sentences that say which records or offsets are missing or outdated, so that a restored application
	// could skip records.
	Faults []string `json:"faults,omitempty"`
	// SharedFaults are those that concern every topic. The others are repeated in their topics.
	SharedFaults []string `json:"sharedFaults,omitempty"`

	// Dropped lists the topics that have left the backup since the point DroppedSince, which is 0 if that is unknown.
	Dropped      []DroppedTopic `json:"dropped,omitempty"`
	DroppedSince int64          `json:"droppedSince,omitempty"`
}

// DroppedTopic is a topic that was deleted or deselected after the point Last.
type DroppedTopic struct {
	Name string    `json:"name"`
	ID   uuid.UUID `json:"id"`
	Last int64     `json:"last"`
}

// ListFaults returns the faults that concern some of the point's topics.
func (p *Point) ListFaults(topics ...*Topic) []string {
	faults := slices.Clone(p.listSharedFaults())
	for _, t := range topics {
		faults = append(faults, t.Faults...)
	}
	return faults
}

func (p *Point) listSharedFaults() []string {
	if slices.ContainsFunc(p.Topics, func(t Topic) bool { return len(t.Faults) > 0 }) {
		return p.SharedFaults
	}
	return p.Faults // release 0.5 did not assign them to topics
}

// Topic is a topic with its records.
type Topic struct {
	Name string `json:"name"`
	// ID is never zero. For a cluster without topic ids it is derived from the name.
	ID       uuid.UUID `json:"id"`
	Replicas int       `json:"replicas"`
	// Configs are those that were set on the topic.
	Configs map[string]string `json:"configs,omitempty"`
	// Inherited are the values that the topic took from the brokers' settings, where those replaced Kafka's default.
	Inherited map[string]string `json:"inherited,omitempty"`
	// Hold is the work that waited for weir restore --finish, as package metadata/hold encodes it.
	Hold string `json:"hold,omitempty"`
	// LacksConfigs is set if no run could read them, so that the topic's retention is unknown.
	LacksConfigs bool `json:"lacksConfigs,omitempty"`
	// Logs has an entry for each partition, in order.
	Logs []Log `json:"logs"`
	// Faults are those of the point that concern only this topic.
	Faults []string `json:"faults,omitempty"`

	point int64 // from which it was read, or 0
}

// Group is the position of a group.
type Group struct {
	ID string `json:"id"`
	// Share is set for a share group, whose offsets are its start offsets.
	Share   bool     `json:"share,omitempty"`
	Offsets []Offset `json:"offsets"`
}

// Offset is a group's position in a partition of the point. It is never beyond the log's End.
type Offset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// Setting is a dynamic config of all brokers, of a group or of a client metrics subscription.
// Here and below, numbers are the codes of Kafka's protocol.
type Setting struct {
	ResourceType int8   `json:"resourceType"`
	Resource     string `json:"resource"`
	Key          string `json:"key"`
	Value        string `json:"value"`
}

// ACL is one rule of the authorizer.
type ACL struct {
	ResourceType int8   `json:"resourceType"`
	Resource     string `json:"resource"`
	PatternType  int8   `json:"patternType"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    int8   `json:"operation"`
	Permission   int8   `json:"permission"`
}

// Quota holds the limits of one entity.
type Quota struct {
	// Entity maps a type, such as "user", to a name, or to nil for the default.
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}

// User is a SCRAM credential.
type User struct {
	Name       string `json:"name"`
	Mechanism  int8   `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"storedKey"`
	ServerKey  []byte `json:"serverKey"`
}

// CountBytes returns the size of the topic's records.
func (t *Topic) CountBytes() int64 {
	var total int64
	for _, l := range t.Logs {
		total += l.Bytes()
	}
	return total
}

func (p *Point) summarize() {
	p.TopicCount = len(p.Topics)
	p.Incomplete = len(p.Faults) > 0
	p.PartitionCount = 0
	p.Bytes = 0
	for _, t := range p.Topics {
		p.PartitionCount += len(t.Logs)
		p.Bytes += t.CountBytes()
	}
}

// check refuses a point whose names or numbers a restore could not safely use.
func (p *Point) check() error {
	logs := make(map[string][]Log, len(p.Topics))
	for _, t := range p.Topics {
		if config.InvalidTopicName(t.Name) != "" || logs[t.Name] != nil {
			return fmt.Errorf("the topic name %.300q is invalid or repeated", t.Name)
		}
		if t.ID == (uuid.UUID{}) || t.Replicas < 1 || len(t.Logs) == 0 {
			return fmt.Errorf("topic %s has no id, no replicas or no partitions", t.Name)
		}
		for i, l := range t.Logs {
			if int(l.Partition) != i || !l.isValid() {
				return fmt.Errorf("the numbers of %s-%d contradict each other", t.Name, i)
			}
		}
		logs[t.Name] = t.Logs
	}
	for _, g := range p.Groups {
		for _, o := range g.Offsets {
			known := o.Partition >= 0 && int(o.Partition) < len(logs[o.Topic])
			if !known || o.Offset < 0 || o.Offset > logs[o.Topic][o.Partition].End {
				return fmt.Errorf("the offset of group %.300q in %.300q is outside the records", g.ID, o.Topic)
			}
		}
	}
	return nil
}
