package manifest

import (
	"math/big"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/internal/common/base/lazy"
	"weir/internal/common/config"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

var (
	// A point needs an exponent, because 1.000 may mean a thousand.
	wholeNumber   = lazy.Regexp(`^[-+]?\d{1,30}((\.\d{1,30})?[eE][-+]?\d{1,2})?$`)
	decimalNumber = lazy.Regexp(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)
	thousands     = lazy.Regexp(`^[1-9]\d{0,2}\.\d{3} ?[A-Za-z]+$`)
	leadingZero   = lazy.Regexp(`^[-+]?0\d+$`)
)

func (p *parser) readBool(n *yaml.Node, key string) bool {
	text, ok := p.readText(n, key)
	if !ok {
		return false
	}
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on":
		return true
	case "false", "no", "off":
		return false
	}
	p.failf(n, "%s takes true or false, not %.40q", key, text)
	return false
}

// readAmount returns the text of a number, with its unit converted.
func (p *parser) readAmount(n *yaml.Node, key string) (string, bool) {
	text, ok := p.readText(n, key)
	if !ok {
		return "", false
	}
	if !isQuoted(n) && leadingZero().MatchString(text) {
		p.failf(n, "%s is %.40s, which some programs read as octal; leave out the leading zeros", key, text)
		return "", false
	}
	if !isQuoted(n) && thousands().MatchString(text) {
		p.failf(n, "%s is %.40s, where the point may separate thousands; write it without one", key, text)
		return "", false
	}
	text, err := amount.Setting(key, strings.TrimSpace(text))
	if err != nil {
		p.failf(n, "%v", err)
	}
	return text, err == nil
}

func (p *parser) readInteger(n *yaml.Node, key string) (int64, bool) {
	text, ok := p.readAmount(n, key)
	if !ok {
		return 0, false
	}
	if wholeNumber().MatchString(text) {
		exact, ok := new(big.Rat).SetString(text)
		if ok && exact.IsInt() && exact.Num().IsInt64() {
			return exact.Num().Int64(), true
		}
	}
	p.failf(n, "%s takes a whole number of at most 64 bits, not %.40q", key, text)
	return 0, false
}

func (p *parser) readDecimal(n *yaml.Node, key string) (float64, bool) {
	text, ok := p.readAmount(n, key)
	if !ok {
		return 0, false
	}
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || !decimalNumber().MatchString(text) {
		p.failf(n, "%s takes a number, not %.40q", key, text)
		return 0, false
	}
	return value, true
}

// readCount returns 0 for a field that is missing or -1, which is Kafka's word for the default.
func (p *parser) readCount(f fields, key string, least, most int64) int64 {
	if isNull(f[key]) {
		return 0
	}
	count, ok := p.readInteger(f[key], key)
	if !ok || count == -1 {
		return 0
	}
	if count < least || count > most {
		p.failf(f[key], "%s must be from %d to %d", key, least, most)
	}
	return count
}

// A missing value is no reset, because a template may have left it out by accident.
const resetAdvice = "; to reset it, write default"

func asksForDefault(n *yaml.Node) bool {
	return n.Kind == yaml.ScalarNode && strings.EqualFold(strings.TrimSpace(n.Value), "default")
}

// readSetting checks only the type. The cluster judges the range, which depends on its version.
func (p *parser) readSetting(e entry) string {
	name := e.key.Value
	key, known := config.Lookup(config.ScopeTopic, name)
	if !known {
		return p.readUnknownSetting(e)
	}
	switch {
	case isNull(e.value):
		p.failf(e.value, "%s has no value"+resetAdvice, name)
		return ""
	case key.Type == config.TypeBoolean:
		return strconv.FormatBool(p.readBool(e.value, name))
	case key.Type == config.TypeInt, key.Type == config.TypeShort, key.Type == config.TypeLong:
		value, _ := p.readInteger(e.value, name)
		return strconv.FormatInt(value, 10)
	case key.Type == config.TypeDouble:
		value, _ := p.readDecimal(e.value, name)
		return formatDecimal(value)
	case key.Type == config.TypeList && e.value.Kind == yaml.SequenceNode:
		var items []string
		for _, item := range listItems(e.value) {
			items = append(items, p.readName(item, name))
		}
		return strings.Join(items, ",")
	}
	text, _ := p.readText(e.value, name)
	return strings.TrimSpace(text)
}

// readUnknownSetting refuses a likely mistake. Other keys may belong to another version of Kafka.
func (p *parser) readUnknownSetting(e entry) string {
	name := p.readName(e.key, "a setting's key")
	if name == "" || p.hasGivenUp() {
		return ""
	}
	var known []string
	for _, key := range config.Keys(config.ScopeTopic) {
		known = append(known, key.Name)
	}
	if suggestion := cli.Suggest(strings.TrimPrefix(name, "log."), known); suggestion != "" {
		p.failf(e.key, "unknown setting %.80q%s", name, suggestion)
		return ""
	}
	text, _ := p.readAmount(e.value, name)
	return text
}

func formatDecimal(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

// normalize gives equal values of a setting the same text.
func normalize(name, value string) string {
	if key, known := config.Lookup(config.ScopeTopic, name); known {
		return key.Normalize(value)
	}
	return value
}

// addUnit returns a value as people write it, such as 7d.
func addUnit(key, value string) string {
	if meaning := amount.Meaning(key, value); meaning != "" && meaning != "unlimited" {
		return meaning
	}
	return value
}
