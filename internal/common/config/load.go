package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/base/spelling"
)

// overridePlace stands for the file in errors about --override.
const overridePlace = "--override"

// Error is a setting that Weir refuses.
type Error struct {
	File    string // name of the properties file, or "--override"; empty when the fault is in no single line
	Line    int    // 0 when the fault is in no single line
	Key     string // empty for a fault in the combination of several keys
	Value   string
	Reason  string
	Allowed string // accepted values; empty when there is nothing to add to Reason
	Example string // a value that would be accepted

	cause error // what Reason was made of, nil: nothing else
}

// Unwrap returns what the reason was made of.
func (e *Error) Unwrap() error { return e.cause }

// Error returns one line, e.g.
//
//	server.properties:12: log.retention.hours=abc: not a number (INT); example: log.retention.hours=168
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(place(e.File, e.Line))
	if e.Key != "" {
		b.WriteString(oneLine(e.Key) + "=" + oneLine(e.Value) + ": ")
	}
	b.WriteString(strings.TrimSuffix(e.Reason, "."))
	if e.Allowed != "" {
		b.WriteString("; allowed: " + e.Allowed)
	}
	if e.Example != "" {
		b.WriteString("; example: " + e.Key + "=" + e.Example)
	}
	return printable(b.String())
}

// Warning is something the operator should know, but with which the node starts.
type Warning struct {
	File    string
	Line    int
	Key     string
	Message string
	Ignored bool // the key has no effect
}

// String returns the line for the log.
func (w Warning) String() string { return place(w.File, w.Line) + w.Message }

func place(file string, line int) string {
	switch {
	case file == "":
		return ""
	case line == 0 || file == overridePlace:
		return file + ": "
	}
	return fmt.Sprintf("%s:%d: ", file, line)
}

// printable keeps a message on one line, whatever stands in the file.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, s)
}

// oneLine shortens a value for a message.
func oneLine(s string) string {
	const limit = 200
	s = printable(s)
	if len(s) > limit {
		s = strings.ToValidUTF8(s[:limit], "") + "…"
	}
	return s
}

// Static is what server.properties and the overrides said, checked key by key. It is immutable.
type Static struct {
	resolved
	settings  map[string]setting // by key, as written; with node.id and broker.id standing for each other
	providers *providers
	offline   bool
	written   *Static         // see Written
	refused   map[string]bool // keys with a bad value; empty in every Static that leaves the package
}

// Load is Host.Load without config providers.
func Load(name string, text []byte, overrides []string) (*Static, []Warning, error) {
	return Host{}.Load(name, text, overrides)
}

// Load reads the text of a properties file called name and the overrides ("key=value"), which win over the file.
// It checks every value by itself; Node checks how they fit together. The error is an *Error or Errors.
func (h Host) Load(name string, text []byte, overrides []string) (*Static, []Warning, error) {
	return new(loader).load(h, name, text, overrides)
}

// LoadOffline is Load for tools that only work on a node's directories. It accepts plug-in classes, because the node may be
// Apache Kafka, and passwords that cannot be resolved.
func (h Host) LoadOffline(name string, text []byte) (*Static, []Warning, error) {
	return (&loader{offline: true}).load(h, name, text, nil)
}

func (l *loader) load(h Host, name string, text []byte, overrides []string) (*Static, []Warning, error) {
	all, err := parseSettings(name, text, overrides)
	if err != nil {
		return nil, nil, err
	}
	return l.build(h, all)
}

// read returns the settings of all sources in rising precedence.
func (l *loader) read(h Host, in Input) ([]setting, error) {
	all, err := parseProperties(in.Name, string(in.Text))
	if err != nil {
		return nil, err
	}
	if in.Environ != nil {
		all = l.withEnvironment(h, all, in.Environ)
	}
	return appendOverrides(all, in.Overrides)
}

// parseSettings returns the settings of a file, followed by the overrides.
func parseSettings(name string, text []byte, overrides []string) ([]setting, error) {
	return new(loader).read(Host{}, Input{Name: name, Text: text, Overrides: overrides})
}

func appendOverrides(all []setting, overrides []string) ([]setting, error) {
	for i, o := range overrides {
		key, value, ok := strings.Cut(o, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			which := fmt.Sprintf("number %d", i+1) // the text may be a password
			if _, known := Lookup(ScopeBroker, o); known {
				which = strconv.Quote(o)
			}
			return nil, &Error{File: overridePlace, Line: i + 1, Reason: which + " is not of the form key=value"}
		}
		all = append(all, setting{key: key, value: strings.TrimSpace(value), file: overridePlace, line: i + 1})
	}
	return all, nil
}

func (l *loader) build(h Host, all []setting) (*Static, []Warning, error) {
	s := l.assemble(h, all)
	if err := l.problems.err(); err != nil {
		return nil, l.warnings, err
	}
	return s, l.warnings, nil
}

// assemble checks every setting and adds the errors to l.problems. In the result a refused key has its default.
func (l *loader) assemble(h Host, all []setting) *Static {
	all = l.collect(all)
	written := map[string]string{}
	for _, s := range all {
		written[s.key] = s.value
	}
	l.providers = newProviders(h, written)
	refused := map[string]bool{}
	for _, s := range all {
		var err error
		if l.settings[s.key], err = l.resolve(s); !l.problems.add(err) {
			refused[s.key] = true
		}
	}
	l.translateAuthorizer()
	translated, err := l.translateAddressKeys()
	l.problems.add(err)
	for _, s := range all {
		if !refused[s.key] && !slices.Contains(translated, s.key) && !l.problems.add(l.checkOne(l.settings[s.key])) {
			refused[s.key] = true
		}
	}
	if s, ok := l.settings["log.dir"]; ok && Trim(l.settings["log.dirs"].value) != "" {
		l.ignore(s, "log.dir has no effect, because log.dirs is set")
	}
	l.aliasIDs()
	l.resolveTiering()
	s := &Static{settings: l.settings, providers: l.providers, offline: l.offline, refused: refused}
	s.resolveSettings()
	l.warnOfGroupSettings(s)
	l.warnOfTinyLimits()
	l.warnOfSyncsOff()
	return s
}

func (s *Static) resolveSettings() {
	s.resolved = resolve(func(key string) (string, bool) {
		set, ok := s.settings[key]
		return set.value, ok
	})
}

// collect fills l.settings, and returns the settings that count in their order.
func (l *loader) collect(all []setting) []setting {
	l.settings = map[string]setting{}
	afterSecret := false
	for _, s := range all {
		if err := checkGarbled(s); err != nil && !l.offline {
			l.problems.add(err)
			continue
		}
		if l.warnOfLookalikeKey(s) {
			afterSecret = true
			continue
		}
		if isFragment(s, afterSecret) {
			l.warn(setting{file: s.file, line: s.line},
				"this line sets no known key and is ignored; it may be part of a secret, so look for a missing backslash or equals sign")
			afterSecret = true
			continue
		}
		k, _, known := settingKey(s.key)
		afterSecret = known && k.Sensitive || !known && secretWord.MatchString(s.key)
		l.add(s)
	}
	return slices.DeleteFunc(all, func(s setting) bool { return l.settings[s.key] != s })
}

type loader struct {
	offline   bool
	providers *providers
	settings  map[string]setting
	warnings  []Warning
	harmless  []Warning
	problems  problems
}

// ignore warns of a key without effect.
func (l *loader) ignore(s setting, format string, args ...any) {
	l.warn(s, format, args...)
	l.warnings[len(l.warnings)-1].Ignored = true
}

func (l *loader) warn(s setting, format string, args ...any) {
	for i, a := range args { // a file may hold anything, and a log is for people
		if text, ok := a.(string); ok {
			args[i] = oneLine(s.redact(text))
		}
	}
	l.warnings = append(l.warnings, Warning{File: s.file, Line: s.line, Key: s.key, Message: printable(fmt.Sprintf(format, args...))})
}

func (l *loader) add(s setting) {
	if first, ok := l.settings[s.key]; ok && first.file == s.file && first.value != s.value {
		l.warn(s, "%s is set twice, first in line %d; this one counts", s.key, first.line)
	}
	l.settings[s.key] = s
}

func (l *loader) check(s setting) error {
	if _, ok := zooKeeperKeys()[s.key]; ok {
		return l.checkZooKeeperKey(s)
	}
	if why, ok := removedKeys()[s.key]; ok {
		l.ignore(s, "%s has no effect: %s", s.key, why)
		return nil
	}
	if err := checkJoinedSecret(s); err != nil {
		return err
	}
	k, listener, ok := settingKey(s.key)
	switch {
	case isAuthorizerKey(s.key):
		return l.checkAuthorizerKey(s)
	case strings.HasPrefix(s.key, providerPrefix):
		l.checkProviderKey(s)
		return nil
	case !ok && l.isTieringPluginKey(s.key):
		return nil
	case ok && k.DynamicOnly && listener == "":
		l.warn(s, "%s: Weir applies a valid value in a file, but Apache Kafka ignores it there; store it with weir cluster set", s.key)
		return nil
	case !ok || k.DynamicOnly:
		l.unknown(s)
		return nil
	}
	_, f := k.parse(s.value)
	if f != nil && f.repeated == "" {
		e := s.refuse(f.reason)
		if s.source != nil {
			e.Reason = "the config provider's value is not a valid " + k.Type.String() + " for this key"
		}
		e.Allowed, e.Example = k.allowed()
		return e
	}
	if s.key == KeyStoreURL && holdsCredentials(s.value) {
		return s.refuse("the URL must not hold credentials, because clients can read it; put them in " + storeAccessKey + " and " + storeSecretKey)
	}
	if why := k.pluginRefusal(s.value); why != "" && !l.offline {
		return s.refuse(why)
	}
	if f != nil {
		l.warn(s, "%s names %s more than once; it counts once", s.key, f.repeated)
	}
	switch {
	case k.ByDesign != "" && whatIsLost(k.Name) != "" && Trim(s.value) != "" && !k.isDefault(s.value):
		l.ignore(s, "%s=%s has no effect: %s", s.key, s.shown(), whatIsLost(k.Name))
	case k.ByDesign != "":
		message := oneLine(s.key) + " has no effect: " + k.ByDesign
		l.harmless = append(l.harmless, Warning{File: s.file, Line: s.line, Key: s.key, Message: message, Ignored: true})
	case listener != "" && !k.perListener:
		l.ignore(s, "%s: Weir does not honour this setting of a single listener yet; it has no effect", s.key)
	case listener != strings.ToLower(listener):
		l.ignore(s, "%s has no effect: write the listener's name in lower case", s.key)
	case l.isUnknownListener(listener):
		l.ignore(s, "%s has no effect: no listener is named %s", s.key, listener)
	case !k.Honoured && !k.isDefault(s.value):
		l.ignore(s, "%s=%s: Weir does not honour this key yet; it has no effect", s.key, s.shown())
	}
	return nil
}

func (l *loader) unknown(s setting) {
	if near := nearest(s.key); near != "" {
		l.ignore(s, "unknown key %s; did you mean %s?", s.key, near)
		return
	}
	l.ignore(s, "unknown key %s; it has no effect", s.key)
}

// aliasIDs lets broker.id and node.id stand for each other, as Kafka does.
func (l *loader) aliasIDs() {
	for _, p := range [][2]string{{"node.id", "broker.id"}, {"broker.id", "node.id"}} {
		if s, ok := l.settings[p[0]]; ok {
			if _, ok := l.settings[p[1]]; !ok {
				s.key = p[1]
				l.settings[p[1]] = s
			}
		}
	}
}

// isDefault tells whether the text means the key's default.
func (k *Key) isDefault(text string) bool {
	if k.Default == nil {
		return false
	}
	v, f := k.parseType(text)
	return f == nil && v.text == k.defaultValue().text
}

// allowed describes what the key accepts, for the end of an error.
func (k *Key) allowed() (allowed, example string) {
	allowed = k.Valid
	if low, ok := strings.CutSuffix(allowed, ",...]"); ok {
		allowed = strings.TrimPrefix(low, "[") + " or more"
	}
	if k.Default != nil && *k.Default != "" {
		example = *k.Default
	}
	switch k.Name {
	case "node.id", "broker.id":
		example = "1"
	case "process.roles":
		example = "broker,controller"
	case "controller.listener.names":
		example = "CONTROLLER"
	case "controller.quorum.voters":
		return "", "1@host1:9093,2@host2:9093,3@host3:9093"
	case "controller.quorum.bootstrap.servers":
		return "", "host1:9093,host2:9093,host3:9093"
	}
	return allowed, example
}

// nearest returns the known broker key with the smallest edit distance, when it is close enough to be meant.
func nearest(name string) string {
	if rest, ok := strings.CutPrefix(name, listenerPrefix); ok {
		return nearestForListener(name, rest)
	}
	for _, key := range []string{keySuperUsers, keyAllowIfNoACL} {
		if resembles(name, key) {
			return key
		}
	}
	if rest, ok := strings.CutPrefix(name, "cfg."); ok { // KAFKA_CFG_* of other container images
		if _, _, known := settingKey(rest); known {
			return rest
		}
	}
	if k, ok := Lookup(ScopeTopic, name); ok && len(k.Synonyms) > 0 { // a topic's key in the broker's file
		return k.Synonyms[0]
	}
	for _, suffix := range []string{".enable", ".ms", ".bytes", ".class", ".class.name"} {
		if _, ok := Lookup(ScopeBroker, name+suffix); ok {
			return name + suffix
		}
	}
	best, bestDistance := "", 1+max(1, min(len(name)/5, 4))
	for _, k := range Keys(ScopeBroker) {
		if k.Internal || k.DynamicOnly {
			continue
		}
		if d := spelling.Distance(name, k.Name, bestDistance); d < bestDistance {
			best, bestDistance = k.Name, d
		}
	}
	if _, ok := Lookup(ScopeBroker, "weir."+name); ok {
		return "weir." + name
	}
	return best
}

// nearestForListener corrects the key behind the listener's name, or behind that and a mechanism.
func nearestForListener(name, rest string) string {
	for range 2 {
		if _, rest, _ = strings.Cut(rest, "."); strings.HasPrefix(rest, listenerPrefix) {
			return ""
		}
		near := strings.TrimSuffix(name, rest) + nearest(rest)
		if _, _, ok := settingKey(near); ok && near != name {
			return near
		}
	}
	return ""
}
