package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/common/base/textfile"
	"weir/internal/common/config"
)

// This file translates zookeeper.properties into the settings of a controller.

const (
	maxMyID           = 99_999_999
	defaultClientPort = 2181
	// controllerPortOffset makes 2888, ZooKeeper's usual quorum port, of 2181.
	controllerPortOffset = 707
	maxPort              = 65535
	keyControllerPort    = "weir.controller.port" // lint: a setting of zookeeper.properties
)

// Ensemble is a controller described by zookeeper.properties.
type Ensemble struct {
	Static     *config.Static
	Members    []config.Voter // by id; nil for a standalone controller
	DataLogDir string         // where ZooKeeper kept its transaction log; "" if not set
}

// member is a server.N line.
type member struct {
	config.Voter
	clientHost string
	clientPort int // 0 if the line has none
}

// ensembleLoader consumes ZooKeeper's keys.
type ensembleLoader struct {
	file     string
	own      map[string]config.Setting // ZooKeeper's keys that are translated
	members  map[int32]member
	rest     []config.Setting // Kafka's keys
	noEffect []string
	warnings []config.Warning
}

// LoadEnsemble reads zookeeper.properties. It may also hold Kafka's keys for the controller, which win over the translation.
// readMyID returns the text of the file myid in a directory.
func LoadEnsemble(
	h config.Host, name string, text []byte, overrides []string, readMyID func(string) (string, error),
) (*Ensemble, []config.Warning, error) {
	all, err := config.ParseSettings(name, text, overrides)
	if err != nil {
		return nil, nil, err
	}
	return NewEnsemble(h, name, all, readMyID)
}

// NewEnsemble is LoadEnsemble for settings that are parsed already.
func NewEnsemble(h config.Host, name string, all []config.Setting, readMyID func(string) (string, error)) (*Ensemble, []config.Warning, error) {
	l := &ensembleLoader{file: name, own: map[string]config.Setting{}, members: map[int32]member{}}
	for _, s := range all {
		if err := l.classify(s); err != nil {
			return nil, nil, err
		}
	}
	warnings := l.warnings
	if l.noEffect != nil {
		message := "these ZooKeeper settings have no effect on a controller: " + config.OneLine(strings.Join(l.noEffect, ", "))
		warnings = append(warnings, config.Warning{File: name, Message: message})
	}
	if s := l.own["dataDir"]; config.Pasted(s.Value) != "" {
		message := fmt.Sprintf("dataDir=%s is taken literally: it has %s", config.OneLine(s.Value), config.Pasted(s.Value))
		warnings = append(warnings, config.Warning{File: s.File, Line: s.Line, Key: s.Key, Message: message})
	}
	e := &Ensemble{DataLogDir: l.own["dataLogDir"].Value}
	values, err := l.translate(e, readMyID)
	if err != nil {
		return nil, warnings, err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !slices.ContainsFunc(l.rest, func(s config.Setting) bool { return s.Key == key }) {
			l.rest = append(l.rest, config.Setting{Key: key, Value: values[key], File: name})
		}
	}
	static, more, err := h.LoadSettings(l.rest)
	e.Static = static
	return e, append(warnings, more...), err
}

var (
	zooKeeperSecurityKey = lazy.Regexp(`(?i)^(secureClientPort.*|authProvider\..*|requireClientAuthScheme|sessionRequireClientSASLAuth|` +
		`enforce\.auth\..*|sslQuorum|quorum\.auth\..*|(client\.)?portUnification|DigestAuthenticationProvider\.superDigest|superUser)$`)
	zooKeeperTuningKey = lazy.Regexp(`^([a-z]+[A-Z]\w*|(admin|autopurge|4lw|metricsProvider|audit|snapshot|jute|fsync|quorum|kerberos|` +
		`digest)\.[\w.]+|ssl\.(quorum\..*|[a-z]+[A-Z][\w.]*)|(group|weight)\.\d+)$`)
	serverKey  = lazy.Regexp(`^server\.\d+$`)
	serverLine = lazy.Regexp(`^(\[[^]]+]|[^:;|\[\]]+):(\d{1,5})(?::\d+)?(?::(participant|observer))?(?:;(?:(.+):)?(\d{1,5}))?$`)
)

func translatedKeys() []string {
	return []string{"dataDir", "dataLogDir", "clientPort", "clientPortAddress", "quorumListenOnAllIPs", keyControllerPort}
}

func isTranslated(key string) bool { return slices.Contains(translatedKeys(), key) }

// IntendedKey returns the key of zookeeper.properties that a written one equals or resembles, or "".
func IntendedKey(written string) string {
	plain, _, _ := strings.Cut(strings.NewReplacer(":", "=", " ", "=").Replace(strings.TrimSpace(textfile.Plain(written))), "=")
	for _, key := range translatedKeys() {
		if strings.EqualFold(key, plain) {
			return key
		}
	}
	return serverKey().FindString(strings.ToLower(plain))
}

func (l *ensembleLoader) classify(s config.Setting) error {
	s.Value = strings.TrimSpace(s.Value)
	key := strings.TrimPrefix(s.Key, "zookeeper.")
	switch meant := IntendedKey(s.Key); {
	case meant != "" && meant != s.Key:
		message := fmt.Sprintf("this line does not set %s, and is ignored: it has %s", meant, cmp.Or(textfile.Lookalike(s.Key), "another letter case"))
		l.warnings = append(l.warnings, config.Warning{File: s.File, Line: s.Line, Key: meant, Message: message, Ignored: true})
	case isTranslated(s.Key):
		l.own[s.Key] = s
		if found := config.Pasted(s.Value); found != "" && s.Key == "quorumListenOnAllIPs" {
			message := s.Key + " counts as false: it has " + found
			l.warnings = append(l.warnings, config.Warning{File: s.File, Line: s.Line, Key: s.Key, Message: message})
		}
		if s.Key == "dataLogDir" {
			l.noEffect = append(l.noEffect, s.Key)
		}
	case serverKey().MatchString(s.Key):
		return l.addMember(s)
	case zooKeeperSecurityKey().MatchString(key):
		if !strings.EqualFold(s.Value, "false") {
			return refuseKey(s, "Weir's ZooKeeper listener has no TLS or authentication; to secure a cluster, see docs/operate/security.md")
		}
	case s.Key == "dynamicConfigFile":
		return refuseKey(s, "write its server.N lines into this file")
	case s.Key == "peerType" && s.Value == "observer":
		return refuseKey(s, "every member votes; observers are not supported")
	case slices.Contains([]string{"process.roles", "node.id", "broker.id", "log.dirs", "log.dir", "controller.quorum.voters",
		"controller.quorum.bootstrap.servers", "controller.listener.names", "zookeeper.connect"}, s.Key):
		return refuseKey(s, "it follows from ZooKeeper's keys here; a Kafka node's file is started by kafka-server-start.sh")
	case zooKeeperTuningKey().MatchString(key):
		l.noEffect = append(l.noEffect, s.Key)
	default:
		l.rest = append(l.rest, s)
	}
	return nil
}

// refuseKey leaves out the value, which may be a secret.
func refuseKey(s config.Setting, reason string) error {
	if found := config.Pasted(strings.Replace(s.Value, "#", " #", 1)); found != "" && (isTranslated(s.Key) || serverKey().MatchString(s.Key)) {
		reason += "; the value has " + found
	}
	return &config.Error{File: s.File, Line: s.Line, Reason: config.OneLine(s.Key) + ": " + reason}
}

func (l *ensembleLoader) addMember(s config.Setting) error {
	myID, err := strconv.Atoi(strings.TrimPrefix(s.Key, "server."))
	if err != nil || myID > maxMyID {
		return refuseKey(s, fmt.Sprintf("the number is above %d", maxMyID))
	}
	parts := serverLine().FindStringSubmatch(s.Value)
	if parts == nil {
		return refuseKey(s, "not of the form host:2888:3888 or host:2888:3888;2181")
	}
	port, portOK := parsePort(parts[2])
	clientPort, clientOK := parsePort(parts[5])
	switch {
	case !portOK || parts[5] != "" && !clientOK:
		return refuseKey(s, "a port is not in the range 1 to 65535")
	case parts[3] == "observer":
		return refuseKey(s, "every member votes; observers are not supported")
	}
	voter := config.Voter{ID: int32(config.EnsembleBaseID + myID), HostPort: config.HostPort{Host: strings.Trim(parts[1], "[]"), Port: port}}
	for _, other := range l.members {
		if other.ID != voter.ID && other.HostPort == voter.HostPort {
			return refuseKey(s, fmt.Sprintf("server.%d has the same host and first port", other.ID-config.EnsembleBaseID))
		}
	}
	l.members[voter.ID] = member{Voter: voter, clientHost: strings.Trim(parts[4], "[]"), clientPort: clientPort}
	return nil
}

func parsePort(text string) (int, bool) {
	n, err := strconv.ParseUint(text, 10, 16)
	return int(n), err == nil && n > 0
}

// port returns the value of a key, or fallback if it is not set.
func (l *ensembleLoader) port(key string, fallback int) (int, error) {
	s, set := l.own[key]
	if !set {
		return fallback, nil
	}
	port, ok := parsePort(s.Value)
	if !ok {
		return 0, refuseKey(s, "not a port number from 1 to 65535")
	}
	return port, nil
}

// findSelf returns this controller's server.N line, or the zero value if there are none.
func (l *ensembleLoader) findSelf(dataDir string, readMyID func(string) (string, error)) (member, error) {
	if len(l.members) == 0 {
		return member{}, nil
	}
	text, err := readMyID(dataDir)
	if len(l.members) == 1 && errors.Is(err, fs.ErrNotExist) { // a single line needs no myid, but must not contradict one
		return slices.Collect(maps.Values(l.members))[0], nil
	}
	if err == nil {
		text, err = textfile.Decode([]byte(text))
	}
	if err != nil {
		return member{}, &config.Error{File: l.file, Reason: "server.N lines need this member's N in the file myid in dataDir: " + err.Error()}
	}
	text = strings.TrimSpace(text)
	myID, err := strconv.Atoi(text)
	if err == nil && myID >= 0 && myID <= maxMyID {
		if m, ok := l.members[int32(config.EnsembleBaseID+myID)]; ok {
			return m, nil
		}
	}
	return member{}, &config.Error{File: l.file, Reason: fmt.Sprintf("%s/myid holds %q, and no server.N line has that number", dataDir, config.OneLine(text))}
}

// translate returns the controller's settings.
func (l *ensembleLoader) translate(e *Ensemble, readMyID func(string) (string, error)) (map[string]string, error) {
	dataDir := l.own["dataDir"].Value
	switch i := slices.IndexFunc(l.warnings, func(w config.Warning) bool { return w.Key == "dataDir" }); {
	case dataDir == "" && i >= 0:
		return nil, &config.Error{File: l.warnings[i].File, Line: l.warnings[i].Line, Reason: l.warnings[i].Message}
	case dataDir == "":
		return nil, &config.Error{File: l.file, Reason: "dataDir is not set; example: dataDir=/var/lib/zookeeper"}
	case strings.Contains(dataDir, ","):
		return nil, refuseKey(l.own["dataDir"], "the path must not contain a comma")
	}
	self, err := l.findSelf(dataDir, readMyID)
	if err != nil {
		return nil, err
	}
	client := config.HostPort{Host: cmp.Or(strings.Trim(l.own["clientPortAddress"].Value, "[]"), self.clientHost)}
	if client.Port, err = l.port("clientPort", cmp.Or(self.clientPort, defaultClientPort)); err != nil {
		return nil, err
	}
	if s := l.own["clientPortAddress"]; config.Pasted(s.Value) != "" {
		return nil, refuseKey(s, "not an address")
	}
	values := map[string]string{
		"process.roles": "controller", "log.dirs": dataDir, "controller.listener.names": config.EnsembleListener,
		"listener.security.protocol.map": config.EnsembleListener + ":PLAINTEXT", "weir.zookeeper.listener": client.String(),
	}
	voters := []config.Voter{self.Voter}
	if len(l.members) > 1 {
		if e.Members, err = l.voters(); err != nil {
			return nil, err
		}
		voters = e.Members
		values["controller.quorum.auto.join.enable"] = "true"
	} else {
		if self.Voter, err = l.standalone(self.Voter, client); err != nil {
			return nil, err
		}
		voters[0] = dialable(self.Voter)
	}
	key, value := config.QuorumSetting(voters, e.Members != nil)
	values[key], values["node.id"] = value, strconv.Itoa(int(self.ID))
	listener := config.Listener{Name: config.EnsembleListener, Host: self.Host, Port: self.Port}
	if listener.Host == "0.0.0.0" || listener.Host == "::" {
		listener.Host = ""
	}
	values["advertised.listeners"] = listener.String()
	if strings.EqualFold(l.own["quorumListenOnAllIPs"].Value, "true") {
		listener.Host = ""
	}
	values["listeners"] = listener.String()
	return values, nil
}

func (l *ensembleLoader) voters() ([]config.Voter, error) {
	if s, set := l.own[keyControllerPort]; set {
		return nil, refuseKey(s, "with server.N lines the controller port is the first port of this member's line")
	}
	var out []config.Voter
	for _, id := range slices.Sorted(maps.Keys(l.members)) {
		out = append(out, dialable(l.members[id].Voter))
	}
	return out, nil
}

// dialable replaces the address of all interfaces, which a list of voters must not hold.
func dialable(v config.Voter) config.Voter {
	if v.Host == "" || v.Host == "::" || v.Host == "0.0.0.0" {
		v.Host = "localhost"
	}
	return v
}

// standalone completes the id and address of a controller without other members. It listens where its clients' listener does.
func (l *ensembleLoader) standalone(line config.Voter, client config.HostPort) (config.Voter, error) {
	derived := client.Port + controllerPortOffset
	if derived > maxPort {
		derived = client.Port - controllerPortOffset
	}
	port, err := l.port(keyControllerPort, cmp.Or(line.Port, derived))
	if err == nil && port == client.Port {
		err = &config.Error{File: l.file, Reason: fmt.Sprintf("clientPort and the controller port are both %d", port)}
	}
	return config.Voter{ID: cmp.Or(line.ID, config.EnsembleBaseID+1), HostPort: config.HostPort{Host: client.Host, Port: port}}, err
}
