package liverestore

import (
	"context"
	"errors"
	"path"
	"strconv"
	"time"

	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
)

// readDefaults asks every running broker, because their files can differ.
func (s *session) readDefaults(ctx context.Context) (restoreplan.Cluster, error) {
	c := restoreplan.Cluster{Tiering: true, Defaults: map[string]string{}}
	for _, b := range s.view.Brokers {
		if b.Err != nil {
			continue
		}
		described, err := s.client.Configs(ctx, true, client.BrokerResource(b.ID))
		if err != nil {
			return c, err
		}
		addDefaults(&c, client.ValuesOf(described[0]))
		c.HasBuiltInMinISR = c.HasBuiltInMinISR || client.InheritsBuiltInMinISR(described[0])
	}
	if len(c.Defaults) == 0 {
		return c, errors.New("no broker has described its configs")
	}
	return c, nil
}

func addDefaults(c *restoreplan.Cluster, broker client.ConfigValues) {
	c.Tiering = c.Tiering && config.IsTrue(broker["remote.log.storage.system.enable"])
	for _, key := range config.Keys(config.ScopeTopic) {
		value := findInherited(key.Synonyms, broker)
		if other, isKnown := c.Defaults[key.Name]; isKnown && other != value {
			value = ""
		}
		c.Defaults[key.Name] = value
	}
}

// findInherited returns the first of some configs that a broker has, with times in milliseconds.
func findInherited(names []string, broker client.ConfigValues) string {
	units := map[string]time.Duration{".minutes": time.Minute, ".hours": time.Hour}
	for _, name := range names {
		value, isSet := broker[name]
		if !isSet {
			continue
		}
		count, err := strconv.ParseInt(value, 10, 32)
		if unit := units[path.Ext(name)]; unit > 0 && err == nil && count > 0 {
			return strconv.FormatInt(count*unit.Milliseconds(), 10)
		}
		return value
	}
	return ""
}
