package convert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

// defaultEntity is the name of the znode that holds the default of its siblings.
const defaultEntity = "<default>"

// minSegmentBytes is the smallest segment size from Kafka 4.0 on.
const minSegmentBytes = 1 << 20

const (
	titleRetired = "retired settings"
	titleUnknown = "settings that Weir does not know"
	titleInvalid = "settings that are no longer valid"
	fixSetting   = "change or delete each with kafka-configs.sh"
)

// readConfig returns the values of a znode below /config. A znode that exists only as a parent has no data.
func (c *converter) readConfig(path string, n *Node) map[string]string {
	if n.isEmpty() {
		return nil
	}
	o := parseVersioned(n.Data, 1)
	values := map[string]string{}
	stored := required[map[string]*string](o, "config")
	for _, key := range slices.Sorted(maps.Keys(stored)) {
		if value := stored[key]; value == nil {
			o.fail("the value of %q is null", key)
		} else {
			values[key] = *value
		}
	}
	if !c.accept(path, o) {
		return nil
	}
	return values
}

// translate replaces what Kafka 4.0 retired. The keys of brokers are those of topics with a prefix.
func (c *converter) translate(values map[string]string, prefix, owner string) {
	retire := func(key, effect string) (string, bool) {
		value, set := values[prefix+key]
		if set {
			delete(values, prefix+key)
			c.report(Advice, titleRetired, owner, prefix+key+" "+effect)
		}
		return value, set
	}
	retire("message.format.version", "is left out: new records are stored in format v2")
	retire("message.downconversion.enable", "is left out: records are always converted for old consumers")
	before, after := prefix+"message.timestamp.before.max.ms", prefix+"message.timestamp.after.max.ms"
	if limit, set := retire("message.timestamp.difference.max.ms", "becomes "+before+" and "+after); set {
		for _, key := range []string{before, after} {
			// In Kafka 3.6 to 3.9 a successor counts only if it is not at its default.
			if value, set := values[key]; !set || config.Trim(value) == strconv.FormatInt(math.MaxInt64, 10) {
				values[key] = limit
			}
		}
	}
	key := prefix + "segment.bytes"
	if size, err := strconv.Atoi(config.Trim(values[key])); err == nil && size > 0 && size < minSegmentBytes {
		values[key] = strconv.Itoa(minSegmentBytes)
		c.report(Advice, "segment sizes below today's minimum", owner, key+" becomes "+values[key])
	}
}

// setConfig stores a value unless it is invalid. The default is no substitute, because it might delete more.
func (c *converter) setConfig(res image.Resource, owner, key, value string, invalid error) {
	if len(key) > maxText || len(value) > maxText {
		invalid = fmt.Errorf("KRaft stores at most %d bytes", maxText)
	}
	if invalid != nil {
		c.report(Blocker, titleInvalid, fmt.Sprintf("%s: %s: %v", owner, key, invalid), fixSetting)
		return
	}
	c.emit(image.ConfigRecord(res, key, &value))
}

func (c *converter) convertTopicConfigs() {
	for name, n := range c.root.find("config", "topics").all() {
		if c.root.find("brokers", "topics", name) == nil {
			c.report(Advice, "settings of topics that do not exist", name, "they are left out")
		}
		if c.topics[name] == 0 {
			continue
		}
		values, owner := c.readConfig("/config/topics/"+name, n), "topic "+name
		c.translate(values, "", owner)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			res, value := image.Resource{Type: image.ResourceTopic, Name: name}, values[key]
			switch _, known := config.Lookup(config.ScopeTopic, key); {
			case key == "confluent.tier.enable" && config.IsTrue(value):
				c.report(Blocker, "topics in Confluent's tiered storage", name, "only Confluent Server reads their older records")
			case !known:
				c.report(Risk, titleUnknown, owner, key+" is left out")
			case requiresSchemas(key, value) && c.topics[config.RegistryTopic] == 0:
				c.report(Risk, "topics that validate schemas", name,
					key+" is left out, because the cluster has no topic "+config.RegistryTopic)
			case key == config.TieredKey && config.IsTrue(value):
				c.report(Risk, "topics with tiered storage", name, "their older records stay readable only with the same remote storage")
				c.setConfig(res, owner, key, value, nil)
			default:
				c.setConfig(res, owner, key, value, config.ValidateTopic(map[string]string{key: value}))
			}
		}
	}
}

func requiresSchemas(key, value string) bool {
	return config.ReadRequirement("", map[string]string{key: value}).Applies()
}

func (c *converter) convertBrokerConfigs() {
	for name, n := range c.root.find("config", "brokers").all() {
		path, res := "/config/brokers/"+name, image.Resource{Type: image.ResourceBroker}
		if _, isID := parseID(name); isID {
			res.Name = name
		} else if name != defaultEntity {
			c.refuse(path, errors.New("its name is not a broker id"))
			continue
		}
		values := c.readConfig(path, n)
		c.translate(values, "log.", "broker "+name)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			c.convertBrokerConfig(res, name, key, values[key])
		}
	}
}

func (c *converter) convertBrokerConfig(res image.Resource, name, key, value string) {
	owner, perBroker := "broker "+name, res.Name != ""
	switch k, _, known := config.BaseKey(key); {
	case known && k.Sensitive, strings.Contains(value, "encryptedPassword:"):
		c.export.Secrets = append(c.export.Secrets, name+"/"+key)
		c.report(Risk, "encrypted broker settings", owner+": "+key, "they are left out; write them into the broker's file")
	case key == "listeners", key == "advertised.listeners", key == "listener.security.protocol.map":
		// Carried over they would hide the controller's listener. Left out, the file's listeners would open again.
		c.report(Blocker, "listeners that were changed at run time", owner+": "+key+"="+value,
			"write each into the broker's file, and delete it with kafka-configs.sh")
	case !known:
		c.report(Risk, titleUnknown, owner, key+" is left out")
	case !k.Dynamic, config.IsFileOnly(key), k.Update == config.PerBroker && !perBroker:
		c.report(Risk, "settings that cannot be stored in the cluster", owner, key+" is left out; if it is needed, write it into the broker's file")
	default:
		one := map[string]string{key: value}
		c.setConfig(res, owner, key, value, cmp.Or(config.ValidateBroker(one, perBroker), config.CheckPlugins(one)))
	}
}

// checkMinISR reports the topics on which KRaft applies min.insync.replicas differently.
func (c *converter) checkMinISR() {
	const key, title = "min.insync.replicas", "min.insync.replicas applies differently"
	img := c.export.Image
	fallback := cmp.Or(img.Configs(image.ResourceBroker, "")[key], c.export.Settings[key])
	for t := range img.Topics() {
		first, _ := t.Partition(0)
		switch minISR, err := strconv.Atoi(config.Trim(cmp.Or(img.Configs(image.ResourceTopic, t.Name)[key], fallback))); {
		case err != nil || minISR < 2:
		case minISR > len(first.Replicas):
			c.report(Advice, title, t.Name, "it is now limited to the number of replicas, so that writes with acks=all succeed")
		default:
			c.report(Advice, title, t.Name, "with fewer in-sync replicas, consumers do not see new records, as from Kafka 3.7 on")
		}
	}
}
