package mirror

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/base/meaning"
	"weir/internal/common/base/pattern"
	"weir/internal/common/config"
)

// Link says what is copied from one other cluster. Its patterns are RE2 and match whole names; an empty one matches nothing.
type Link struct {
	Name string `json:"-"`
	// Counter is 1 for a new link, and grows by one with each change, also of the source.
	Counter int64 `json:"counter"`
	// Bootstrap is for display. The controller copies it from the source.
	Bootstrap string `json:"bootstrap"`
	// SourceClusterID is empty until the source was reached. Afterwards it cannot change.
	SourceClusterID string `json:"sourceClusterId,omitempty"`
	// FirstProducerID is where the cluster's producer ids continued when the link was created. The controller sets it.
	FirstProducerID int64 `json:"firstProducerId,omitempty"`

	Topics        string `json:"topics"`
	ExcludeTopics string `json:"excludeTopics,omitempty"`
	Groups        string `json:"groups,omitempty"`
	ExcludeGroups string `json:"excludeGroups,omitempty"`
	// ACLs is a pattern of principals, such as User:app-.*. The link adds and removes their ACLs.
	ACLs string `json:"acls,omitempty"`
	// BytesPerSecond limits what each broker copies; 0 is no limit.
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
	// Paused holds up the topics that are Mirroring, and the link creates no topics.
	Paused bool `json:"paused,omitempty"`
	// Closed links create no topics and copy no ACLs. Their topics continue until they end.
	Closed bool `json:"closed,omitempty"`

	// Source is zero in a Set that was read with DescribeConfigs.
	Source Source `json:"-"`
	// Err says why the stored link cannot be used. Such a link selects nothing, and nothing is copied for it.
	Err error `json:"-"`

	topics, groups, principals selection
}

// Next returns a copy with the next counter, for the caller to change.
func (l *Link) Next() Link {
	next := *l
	next.Counter, next.Err = l.Counter+1, nil
	return next
}

// Edits returns the edits that store the link. With a zero Source, the stored source stays.
func (l *Link) Edits() []Edit {
	edits := []Edit{set(linkPrefix+l.Name, encode(l))}
	if l.Source != (Source{}) {
		edits = append(edits, set(sourcePrefix+l.Name, l.Source.value))
	}
	return edits
}

// DeleteLink returns the edits that delete a link. All its topics must have ended, and they keep their state.
func DeleteLink(name string) []Edit {
	return []Edit{{Key: linkPrefix + name}, {Key: sourcePrefix + name}}
}

// SelectsTopic reports whether a link of a Set copies the source's topic with this name. Records mean nothing
// without their schemas, so it takes the registry's topic unless that is excluded. A restore merges schemas instead.
func (l *Link) SelectsTopic(name string) bool {
	if name == config.RegistryTopic && l.topics.include != nil && !l.IsRestore() {
		return !l.topics.excludes(name)
	}
	return l.MatchesTopic(name)
}

// MatchesTopic reports whether the patterns themselves select a topic. They never select an internal one.
func (l *Link) MatchesTopic(name string) bool { return !IsInternal(name) && l.topics.has(name) }

// IsRestore reports whether the link exists only to restore a backup into this cluster.
func (l *Link) IsRestore() bool {
	return strings.HasPrefix(l.SourceClusterID, meaning.BackupSourcePrefix)
}

// SelectsGroup reports whether a link of a Set copies the group's offsets.
func (l *Link) SelectsGroup(name string) bool { return l.groups.has(name) }

// SelectsPrincipal reports whether a link of a Set copies the principal's ACLs.
func (l *Link) SelectsPrincipal(name string) bool { return l.principals.has(name) }

// IsInternal reports whether a topic holds a cluster's own state.
func IsInternal(topic string) bool { return config.HoldsState(topic) || topic == "__cluster_metadata" }

// CheckName refuses what cannot be the name of a link.
func CheckName(name string) error {
	invalid := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._-", r)
	}
	if name == "" || len(name) > MaxNameLength || strings.ContainsFunc(name, invalid) {
		return fmt.Errorf("the name of a link must have 1 to %d ASCII letters, digits, '.', '_' or '-'", MaxNameLength)
	}
	return nil
}

// Compile checks the link, and prepares its Selects methods. The links of a Set are compiled.
func (l *Link) Compile() error {
	if err := CheckName(l.Name); err != nil {
		return err
	}
	if l.Counter < 1 || l.BytesPerSecond < 0 {
		return errors.New("the counter must be at least 1, and the limit of bytes at least 0")
	}
	var total int64
	for _, text := range []string{l.Topics, l.ExcludeTopics, l.Groups, l.ExcludeGroups, l.ACLs} {
		if size, err := pattern.Size(text); err == nil { // compiling reports the others
			total += size
		}
	}
	if total > maxPatternBytes {
		return fmt.Errorf("its patterns would take more than %d MiB when compiled", maxPatternBytes>>20)
	}
	topics, err := compileSelection("topics", l.Topics, l.ExcludeTopics)
	if err != nil {
		return err
	}
	groups, err := compileSelection("groups", l.Groups, l.ExcludeGroups)
	if err != nil {
		return err
	}
	principals, err := compileSelection("principals", l.ACLs, "")
	if err != nil {
		return err
	}
	l.topics, l.groups, l.principals = topics, groups, principals
	return nil
}

type selection struct{ include, exclude *regexp.Regexp }

func (s selection) has(name string) bool {
	return s.include != nil && s.include.MatchString(name) && !s.excludes(name)
}

func (s selection) excludes(name string) bool { return s.exclude != nil && s.exclude.MatchString(name) }

func compileSelection(what, include, exclude string) (s selection, err error) {
	if include != "" {
		if s.include, err = pattern.Compile(include); err != nil {
			return selection{}, fmt.Errorf("the pattern of %s is invalid: %w", what, err)
		}
	}
	if exclude != "" {
		if s.exclude, err = pattern.Compile(exclude); err != nil {
			return selection{}, fmt.Errorf("the pattern of excluded %s is invalid: %w", what, err)
		}
	}
	return s, nil
}

// parseLink always returns a link. source is nil if that key is absent.
func parseLink(name, value string, source *string) *Link {
	l := &Link{Name: name}
	err := json.Unmarshal([]byte(value), l)
	if err == nil && source != nil {
		l.Source, err = parseSource(*source)
	}
	if err == nil {
		err = l.Compile()
	}
	if err != nil {
		l.Counter, l.Err = max(l.Counter, 0), err
	}
	return l
}

// Source is a cluster's addresses with the client properties that log in to it. They are one value, so that nobody can send
// stored credentials to another address. It is comparable, and is never printed, logged or marshalled.
type Source struct{ value string }

type sourceFields struct {
	Bootstrap  []string          `json:"bootstrap"`
	Properties map[string]string `json:"properties,omitempty"`
}

// NewSource returns the source with these host:port addresses and Kafka client properties.
func NewSource(bootstrap []string, properties map[string]string) (Source, error) {
	return parseSource(encode(sourceFields{bootstrap, properties}))
}

var errSourceForm = errors.New("the source is not a JSON object with bootstrap and properties")

// parseSource quotes nothing of the value in its errors.
func parseSource(value string) (Source, error) {
	var f sourceFields
	if len(value) > MaxValueBytes {
		return Source{}, fmt.Errorf("the source's addresses and properties take %d bytes, and the limit is %d", len(value), MaxValueBytes)
	}
	if json.Unmarshal([]byte(value), &f) != nil {
		return Source{}, errSourceForm
	}
	if len(f.Bootstrap) == 0 {
		return Source{}, errors.New("the source has no address")
	}
	for i, address := range f.Bootstrap {
		if !isAddress(address) {
			return Source{}, fmt.Errorf("address %d of the source is not HOST:PORT", i+1)
		}
	}
	return Source{value}, nil
}

var addressForm = lazy.Regexp(`\A(?:[\w.-]+|\[[\w.:%-]+\]):(\d+)\z`)

func isAddress(text string) bool {
	match := addressForm().FindStringSubmatch(text)
	if match == nil {
		return false
	}
	port, err := strconv.ParseUint(match[1], 10, 16)
	return err == nil && port > 0
}

func (s Source) fields() (f sourceFields) {
	if json.Unmarshal([]byte(s.value), &f) != nil {
		return sourceFields{} // of the zero Source
	}
	return f
}

// Bootstrap returns the addresses.
func (s Source) Bootstrap() []string { return s.fields().Bootstrap }

// Properties returns a copy of the client properties, which are secret.
func (s Source) Properties() map[string]string { return s.fields().Properties }

const hidden = "[hidden]"

// Format hides the source from every verb of package fmt, and so from logs.
func (Source) Format(f fmt.State, _ rune) { _, _ = fmt.Fprint(f, hidden) }
