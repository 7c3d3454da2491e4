package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Node is what a process needs to know of itself before it starts: the keys that cannot change while it runs and
// whose values must fit together.
type Node struct {
	NodeID              int32
	Broker, Controller  bool       // process.roles
	Listeners           []Listener // all that this process opens, controller listeners included, as written
	Advertised          []Listener // what brokers tell clients (an empty host: this machine's name); no controller listeners
	ControllerAddresses []Listener // what controllers tell other nodes: listeners named in controller.listener.names
	ControllerListeners []string   // controller.listener.names; a broker speaks to controllers as to the first
	ControllerProtocol  string     // security protocol of the first of them, which a broker does not have in Listeners
	InterBroker         string     // name of the listener that other brokers use
	InterBrokerProtocol string     // its security protocol; may be empty on a controller alone
	LogDirs             []string
	MetadataDir         string // one of LogDirs or a directory of its own
	QuorumVoters        []Voter
	QuorumBootstrap     []HostPort
	Rack                *string
	MetricsListener     *HostPort // weir.metrics.listener; nil: none
}

// Dirs returns the metadata directory, and then the other log directories.
func (n *Node) Dirs() []string {
	isMetadata := func(dir string) bool { return dir == n.MetadataDir }
	return append([]string{n.MetadataDir}, slices.DeleteFunc(slices.Clone(n.LogDirs), isMetadata)...)
}

// DataListeners returns the listeners that serve clients and brokers: all but the controller's.
func (n *Node) DataListeners() []Listener {
	return slices.DeleteFunc(slices.Clone(n.Listeners), func(l Listener) bool { return n.isController(l.Name) })
}

func (n *Node) isController(name string) bool { return slices.Contains(n.ControllerListeners, name) }

// Raw returns the text of a key as the file or an override gave it; false when neither did.
func (s *Static) Raw(key string) (string, bool) {
	set, ok := s.settings[key]
	return set.value, ok
}

// Names returns every key that the file or an override gave, known or not, sorted.
func (s *Static) Names() []string {
	names := make([]string, 0, len(s.settings))
	for k := range s.settings {
		names = append(names, k)
	}
	slices.Sort(names)
	return names
}

// errorAt makes the error for a key whose value does not fit the others.
func (s *Static) errorAt(key, reason string) error {
	set, ok := s.settings[key]
	if !ok {
		return &Error{Reason: reason}
	}
	return set.refuse(reason)
}

// Node checks how the values fit together, in the order and largely with the words of Kafka's
// KafkaConfig.validateValues, and returns the typed view. The error is an *Error or Errors.
func (s *Static) Node() (*Node, error) {
	n := &Node{}
	var found problems
	// A step runs only if those that it builds on have passed, so that one mistake gives one error.
	identified := found.add(s.nodeRequired()) && !s.anyRefused("process.roles", "node.id", "broker.id", "controller.listener.names") &&
		found.add(s.nodeIdentity(n))
	if identified {
		found.add(s.nodeQuorum(n))
	}
	listening := identified && !s.anyRefused("listeners", "advertised.listeners", "listener.security.protocol.map") &&
		found.add(s.nodeListeners(n))
	found.add(s.nodeDirs(n))
	if listening {
		found.add(s.nodeEarlyStart(n))
	}
	found.add(s.nodeMetrics(n))
	_, err := s.Collector()
	found.add(err)
	if listening && found.add(s.nodeRoleRules(n)) && !s.anyRefused("security.inter.broker.protocol") && found.add(s.nodeInterBroker(n)) {
		found.add(s.nodeSecurityPlugins(n))
		found.add(s.nodeMechanisms(n))
	}
	found.add(s.checkTiering())
	found.add(s.checkLimits())
	if len(found) > 0 {
		return nil, found.err()
	}
	return n, nil
}

func (s *Static) nodeRequired() error {
	if joins(s.settings) {
		return s.errorAt(keyConnect, "a broker without process.roles learns its cluster there and formats its directories when it starts; "+
			"this command needs process.roles, controller.listener.names and the controllers' addresses")
	}
	var missing problems
	for _, key := range []string{"process.roles", "node.id", "controller.listener.names"} {
		if _, ok := s.Raw(key); !ok {
			k, _ := Lookup(ScopeBroker, key)
			_, example := k.allowed()
			if key == "process.roles" {
				example += " (broker alone to join a running cluster)"
			}
			reason := fmt.Sprintf("Missing required configuration %q which has no default value; example: %s=%s", key, key, example)
			missing.add(&Error{Reason: reason})
		}
	}
	if len(missing) > 0 && len(s.List("controller.quorum.voters"))+len(s.List("controller.quorum.bootstrap.servers")) == 0 {
		missing.add(&Error{Reason: noQuorum})
	}
	return missing.err()
}

const noQuorum = "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of bootstrap controllers " +
	"or controller.quorum.voters must contain a parseable set of controllers."

func (s *Static) nodeIdentity(n *Node) error {
	n.NodeID = s.Int("node.id")
	if n.NodeID < 0 {
		return s.errorAt("node.id", "Value must be at least 0")
	}
	if s.Int("broker.id") != n.NodeID {
		return s.errorAt("broker.id", "You must set `node.id` to the same value as `broker.id`.")
	}
	roles := s.List("process.roles")
	n.Broker, n.Controller = slices.Contains(roles, "broker"), slices.Contains(roles, "controller")
	for _, c := range s.List("controller.listener.names") {
		n.ControllerListeners = append(n.ControllerListeners, strings.ToUpper(c))
	}
	if rack := s.String("broker.rack"); rack != "" {
		n.Rack = &rack
	}
	return nil
}

func (s *Static) nodeQuorum(n *Node) error {
	const votersKey, bootstrapKey = "controller.quorum.voters", "controller.quorum.bootstrap.servers"
	var err error
	if n.QuorumVoters, err = parseVoters(s.List(votersKey)); err != nil {
		return s.errorAt(votersKey, err.Error())
	}
	if n.QuorumBootstrap, err = parseBootstrap(s.List(bootstrapKey)); err != nil {
		return s.errorAt(bootstrapKey, err.Error())
	}
	if len(n.QuorumVoters) == 0 && len(n.QuorumBootstrap) == 0 {
		return &Error{Reason: noQuorum}
	}
	ids := make([]string, 0, len(n.QuorumVoters))
	voter := false
	for _, v := range n.QuorumVoters {
		ids = append(ids, fmt.Sprint(v.ID))
		voter = voter || v.ID == n.NodeID
	}
	switch set := strings.Join(ids, ", "); {
	case len(n.QuorumVoters) == 0:
	case n.Controller && !voter:
		return s.errorAt(votersKey, fmt.Sprintf("If process.roles contains the 'controller' role, the node id %d must be included in the set of voters controller.quorum.voters=Set(%s)", n.NodeID, set))
	case !n.Controller && voter:
		return s.errorAt(votersKey, fmt.Sprintf("If process.roles contains just the 'broker' role, the node id %d must not be included in the set of voters controller.quorum.voters=Set(%s)", n.NodeID, set))
	}
	if s.Bool("controller.quorum.auto.join.enable") && !n.Controller {
		return s.errorAt("controller.quorum.auto.join.enable", "controller.quorum.auto.join.enable is only supported when process.roles contains the 'controller' role.")
	}
	return nil
}

func (s *Static) nodeListeners(n *Node) error {
	protocols, err := parseProtocolMap(s)
	if err != nil {
		return err
	}
	for _, c := range n.ControllerListeners {
		if protocols[c] == "" {
			return s.errorAt("controller.listener.names", fmt.Sprintf("Controller listener with name %s defined in controller.listener.names not found in listener.security.protocol.map  (an explicit security mapping for each controller listener is required if listener.security.protocol.map is non-empty, or if there are security protocols other than PLAINTEXT in use)", c))
		}
	}
	if len(n.ControllerListeners) > 0 {
		n.ControllerProtocol = protocols[n.ControllerListeners[0]]
	}
	if n.Listeners, err = parseListeners(s.List("listeners"), protocols, false); err != nil {
		return s.badListeners("listeners", err)
	}
	from := "listeners"
	advertised := n.Listeners
	if written := s.List("advertised.listeners"); len(written) > 0 {
		from = "advertised.listeners"
		if advertised, err = parseListeners(written, protocols, true); err != nil {
			return s.badListeners(from, err)
		}
	}
	for _, l := range advertised {
		switch {
		case n.isController(l.Name):
			if n.Controller {
				n.ControllerAddresses = append(n.ControllerAddresses, l)
			}
		case n.Broker:
			if wildcard(l.Host) {
				return s.errorAt(from, fmt.Sprintf("advertised.listeners cannot use the nonroutable meta-address %s. Use a routable IP address.", l.Host))
			}
			n.Advertised = append(n.Advertised, l)
		}
	}
	for _, l := range n.Listeners {
		known := slices.ContainsFunc(n.ControllerAddresses, func(a Listener) bool { return a.Name == l.Name })
		if n.Controller && n.isController(l.Name) && !known {
			n.ControllerAddresses = append(n.ControllerAddresses, l)
		}
	}
	n.completeControllerAddresses()
	return nil
}

func (s *Static) badListeners(key string, err error) error {
	out := s.errorAt(key, err.Error())
	if e, ok := AsError(out); ok {
		e.cause = err
	}
	return out
}

func (s *Static) nodeDirs(n *Node) error {
	from := "log.dirs"
	n.LogDirs = s.List(from)
	if len(n.LogDirs) == 0 {
		from = "log.dir"
		n.LogDirs = s.List(from)
	}
	for _, d := range n.LogDirs {
		if strings.ContainsRune(d, 0) {
			return s.errorAt(from, "a directory's name holds a zero byte")
		}
	}
	if n.MetadataDir = s.String("metadata.log.dir"); n.MetadataDir == "" {
		n.MetadataDir = n.LogDirs[0]
	}
	if reason := checkCordoned(s.List(keyCordoned), n.LogDirs); reason != "" {
		return s.errorAt(keyCordoned, reason)
	}
	return nil
}

func (s *Static) nodeEarlyStart(n *Node) error {
	for _, e := range s.List("early.start.listeners") {
		e = strings.ToUpper(e)
		if !n.isController(e) && !slices.ContainsFunc(n.Listeners, func(l Listener) bool { return l.Name == e }) {
			return s.errorAt("early.start.listeners", fmt.Sprintf("early.start.listeners contains listener %s, but this is not contained in listeners or controller.listener.names", e))
		}
	}
	return nil
}

func (s *Static) nodeMetrics(n *Node) error {
	const key = "weir.metrics.listener"
	if text := s.String(key); text != "" {
		a, ok := parseBindAddress(text)
		if !ok {
			return s.errorAt(key, "not of the form host:port; example: "+key+"=127.0.0.1:9404")
		}
		n.MetricsListener = &a
	}
	return nil
}

// nodeRoleRules checks which listeners each role may have.
func (s *Static) nodeRoleRules(n *Node) error {
	controllers := 0
	for _, l := range n.Listeners {
		if n.isController(l.Name) {
			controllers++
		}
	}
	switch {
	case n.Broker && !n.Controller:
		if controllers > 0 {
			return s.errorAt("controller.listener.names", "controller.listener.names must not contain a value appearing in the 'listeners' configuration when running KRaft with just the broker role")
		}
	case !n.Broker:
		if controllers < len(n.Listeners) {
			return s.errorAt("listeners", "The listeners config must only contain KRaft controller listeners from controller.listener.names when process.roles=controller")
		}
		if controllers == 0 {
			return noControllerListener(s)
		}
	case controllers == 0:
		return noControllerListener(s)
	}
	if n.Broker && len(n.Advertised) == 0 {
		return &Error{Reason: "There must be at least one broker advertised listener. Perhaps all listeners appear in controller.listener.names?"}
	}
	return nil
}

func noControllerListener(s *Static) error {
	return s.errorAt("controller.listener.names", "controller.listener.names must contain at least one value appearing in the 'listeners' configuration when running the KRaft controller role")
}

func (s *Static) nodeInterBroker(n *Node) error {
	const key, protocolKey = "inter.broker.listener.name", "security.inter.broker.protocol"
	name, named := s.Raw(key)
	_, byProtocol := s.Raw(protocolKey)
	if named && byProtocol {
		return s.errorAt(key, "Only one of inter.broker.listener.name and security.inter.broker.protocol should be set.")
	}
	n.InterBroker = strings.ToUpper(strings.TrimSpace(name))
	if !named {
		n.InterBroker = s.String(protocolKey)
	}
	protocols, err := parseProtocolMap(s)
	if err != nil {
		return err
	}
	if named && protocols[n.InterBroker] == "" {
		return s.errorAt(key, fmt.Sprintf("Listener with name %s defined in inter.broker.listener.name not found in listener.security.protocol.map.", n.InterBroker))
	}
	n.InterBrokerProtocol = protocols[n.InterBroker]
	if !n.Broker {
		return nil
	}
	if n.isController(n.InterBroker) {
		return s.errorAt(key, "inter.broker.listener.name must not be a listener name defined in controller.listener.names: "+n.InterBroker)
	}
	names := make([]string, 0, len(n.Advertised))
	for _, l := range n.Advertised {
		names = append(names, l.Name)
	}
	if !slices.Contains(names, n.InterBroker) {
		return s.errorAt(key, "inter.broker.listener.name must be a listener name defined in advertised.listeners. The valid options based on currently configured listeners are "+strings.Join(names, ","))
	}
	for _, l := range n.Advertised {
		if !slices.ContainsFunc(n.Listeners, func(o Listener) bool { return o.Name == l.Name }) {
			return s.errorAt("advertised.listeners", fmt.Sprintf("advertised.listeners listener names must be equal to or a subset of the ones defined in listeners. Found %s. The valid options based on the current configuration are %s", strings.Join(names, ","), listenerNames(n.Listeners)))
		}
	}
	return nil
}

func listenerNames(ls []Listener) string {
	names := make([]string, 0, len(ls))
	for _, l := range ls {
		names = append(names, l.Name)
	}
	return strings.Join(names, ",")
}

// AsError returns the *Error in err, if there is one.
func AsError(err error) (*Error, bool) {
	var e *Error
	ok := errors.As(err, &e)
	return e, ok
}
