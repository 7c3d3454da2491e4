package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
)

// This file translates the settings of a ZooKeeper-mode broker into today's.

const (
	// EnsembleBaseID plus myid is the node id of a controller started from zookeeper.properties. Brokers' ids lie below it.
	EnsembleBaseID = 2_000_000_000
	// EnsembleListener is the name of its controller listener. ZooKeeper-mode brokers often had a listener named CONTROLLER.
	EnsembleListener = "QUORUM"

	// KeyUnclean allows the election of a replica that is not in sync.
	KeyUnclean = "unclean.leader.election.enable"
	// KeyUncleanFromFiles is stored beside a cluster-wide KeyUnclean that came from a broker's file and not from an operator.
	KeyUncleanFromFiles = meaning.UncleanFromFiles
	// KeyAdoptedExport is stored cluster-wide, and names the export of ZooKeeper's data with which the metadata began.
	KeyAdoptedExport = meaning.AdoptedExport

	keyConnect    = "zookeeper.connect"
	keyGenerateID = "broker.id.generation.enable"
	keyReservedID = "reserved.broker.max.id"

	defaultReservedID = 1000
)

// joins reports whether the settings are those of a broker that finds its cluster through zookeeper.connect.
func joins(settings map[string]setting) bool {
	_, hasRoles := settings["process.roles"]
	return !hasRoles && strings.TrimSpace(settings[keyConnect].value) != ""
}

// JoinsByZooKeeper reports whether the file has zookeeper.connect and no process.roles. Joined completes such settings.
func (s *Static) JoinsByZooKeeper() bool { return joins(s.settings) }

// Refuse returns an *Error that shows where and how the key is set.
func (s *Static) Refuse(key, reason string) error { return s.errorAt(key, reason) }

func (l *loader) checkZooKeeperKey(s setting) error {
	if name := secretIn(s.value); name != "" {
		return s.refuse("the value contains the setting " + name + "; look for a stray backslash or a missing line end")
	}
	value, refusal := strings.ToLower(strings.TrimSpace(s.value)), zooKeeperKeys()[s.key]
	switch {
	case !joins(l.settings):
		l.ignore(s, "%s has no effect: it belongs to a broker with zookeeper.connect and without process.roles", s.key)
	case s.key == keyConnect:
	case s.key == keyGenerateID:
		if value != "true" && value != "false" {
			return s.refuse("neither true nor false")
		}
	case s.key == keyReservedID:
		if n, err := strconv.Atoi(value); err != nil || n < 0 || n >= EnsembleBaseID {
			return s.refuse(fmt.Sprintf("not a number from 0 to %d", EnsembleBaseID-1))
		}
	case s.key == "zookeeper.set.acl" && Trim(l.settings[keyAuthorizer].value) != "":
		l.ignore(s, "%s has no effect: Kafka's ACLs decide what ZooKeeper clients may read and change", s.key)
	case refusal == "" || l.offline:
		l.ignore(s, "%s has no effect: the broker uses zookeeper.connect only to find the controllers", s.key)
	case value != "false":
		return s.refuse(refusal)
	}
	return nil
}

// translateAddressKeys turns port, host.name and their advertised forms into listeners. It returns the keys that it used.
func (l *loader) translateAddressKeys() (used []string, err error) {
	if !joins(l.settings) {
		return nil, nil
	}
	for _, t := range []struct {
		target string
		hosts  []string
		ports  []string
	}{
		{"listeners", []string{"host.name"}, []string{"port"}},
		{"advertised.listeners", []string{"advertised.host.name", "host.name"}, []string{"advertised.port", "port"}},
	} {
		origin := cmp.Or(l.settings[t.hosts[0]], l.settings[t.ports[0]])
		if _, set := l.settings[t.target]; set || origin.key == "" {
			continue
		}
		host, port := l.firstOf(t.hosts), l.firstOf(t.ports)
		number, err := strconv.ParseUint(strings.TrimSpace(cmp.Or(port.value, "9092")), 10, 16)
		if err != nil {
			return nil, &Error{File: port.file, Line: port.line, Reason: port.key + " is not a port number"}
		}
		listener := Listener{Name: "PLAINTEXT", Host: strings.Trim(host.value, "[] \t"), Port: int(number)}
		origin.key, origin.value, origin.source = t.target, listener.String(), host.source
		if err := checkJoinedSecret(origin); err != nil {
			return nil, err
		}
		l.settings[t.target] = origin
		used = append(used, host.key, port.key)
	}
	return used, nil
}

func (l *loader) firstOf(keys []string) setting {
	for _, key := range keys {
		if s, ok := l.settings[key]; ok {
			return s
		}
	}
	return setting{}
}

// BrokerID returns the id that a joining broker's file gives; false if it is missing or -1.
func (s *Static) BrokerID() (int32, bool) {
	id := s.Int("broker.id")
	return id, id != -1
}

// GeneratedIDsFrom returns the lowest id that may be generated; false if the file turns that off.
func (s *Static) GeneratedIDsFrom() (int32, bool) {
	reserved, err := strconv.ParseInt(strings.TrimSpace(s.settings[keyReservedID].value), 10, 32)
	if err != nil { // not set: Load has checked a value
		reserved = defaultReservedID
	}
	return int32(reserved) + 1, !strings.EqualFold(strings.TrimSpace(s.settings[keyGenerateID].value), "false")
}

// Controllers is the quorum that a broker has found.
type Controllers struct {
	Listener string
	Protocol string
	Voters   []Voter
	Dynamic  bool
	Others   []string // addresses of members that may become voters of a dynamic quorum
	// Unclean is the value of KeyUnclean in the controllers' file, or "" if it could not be read.
	Unclean string
}

// NodeBeforeJoining checks a joining broker's settings and returns its directories and listeners. The id and quorum are placeholders.
func (s *Static) NodeBeforeJoining() (*Node, error) {
	id, ok := s.BrokerID()
	if !ok {
		id = 0
	}
	c := Controllers{Listener: EnsembleListener, Protocol: "PLAINTEXT", Dynamic: true, Voters: []Voter{{HostPort: HostPort{"unknown", 1}}}}
	return s.Joined(id, c).Node()
}

// AsksForUncleanElections reports whether the node's own file allows unclean elections, whatever the controllers' says.
func (s *Static) AsksForUncleanElections() bool { return s.Written().Bool(KeyUnclean) }

// Written returns the settings as the operator gave them, without the changes of Joined.
func (s *Static) Written() *Static { return cmp.Or(s.written, s) }

// Joined returns a joining broker's settings with its role, id and quorum. A security protocol that the file gives
// the controller listener wins over c's, because c was learned without authentication.
func (s *Static) Joined(id int32, c Controllers) *Static {
	out := &Static{settings: maps.Clone(s.settings), providers: s.providers, offline: s.offline, refused: s.refused, written: s.Written()}
	set := func(key, value string) {
		entry := out.settings[key]
		entry.key, entry.value = key, value
		out.settings[key] = entry
	}
	set("process.roles", "broker")
	// Descriptions show the value that decides, which is the controllers'.
	if IsTrue(c.Unclean) {
		set(KeyUnclean, "true")
	} else if c.Unclean != "" {
		delete(out.settings, KeyUnclean)
	}
	if _, given := s.BrokerID(); !given {
		set("broker.id", strconv.Itoa(int(id)))
		set("node.id", strconv.Itoa(int(id)))
	}
	set("controller.listener.names", c.Listener)
	// An old file has no mechanism for controllers, and the default of GSSAPI fits only a broker that uses Kerberos.
	const mechanismKey = "sasl.mechanism.controller.protocol"
	mechanism, named := s.Raw("sasl.mechanism.inter.broker.protocol")
	if _, given := s.Raw(mechanismKey); named && !given && !slices.Contains(s.List("sasl.enabled.mechanisms"), "GSSAPI") {
		set(mechanismKey, mechanism)
	}
	const mapKey = "listener.security.protocol.map"
	protocols := splitMap(s.String(mapKey))
	if !slices.ContainsFunc(protocols, func(p string) bool { return strings.HasPrefix(strings.ToUpper(p), c.Listener+":") }) {
		set(mapKey, strings.Join(append(protocols, c.Listener+":"+c.Protocol), ","))
	}
	delete(out.settings, "controller.quorum.voters")
	delete(out.settings, "controller.quorum.bootstrap.servers")
	key, value := QuorumSetting(c.Voters, c.Dynamic)
	for _, other := range c.Others {
		if c.Dynamic && !slices.Contains(splitList(value), other) {
			value += "," + other
		}
	}
	set(key, value)
	out.resolveSettings()
	return out
}

// QuorumSetting returns the key and value that name the voters.
func QuorumSetting(voters []Voter, dynamic bool) (key, value string) {
	var addresses, withIDs []string
	for _, v := range voters {
		addresses = append(addresses, v.String())
		withIDs = append(withIDs, fmt.Sprintf("%d@%s", v.ID, v.HostPort))
	}
	if dynamic {
		return "controller.quorum.bootstrap.servers", strings.Join(addresses, ",")
	}
	return "controller.quorum.voters", strings.Join(withIDs, ",")
}
