package restore

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"weir/internal/addon/backup"
	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/image"
)

func clusterResource() image.Resource { return image.Resource{Type: image.ResourceBroker} }

// planSettings chooses the dynamic settings that the new cluster can honour.
func (r *rebuild) planSettings() {
	cluster := make(map[string]string)
	r.settings = map[image.Resource]map[string]string{clusterResource(): cluster}
	file := config.NewEffective(r.Static, nil, nil)
	var refused []backup.Setting
	for _, s := range r.point.Settings {
		describesOldCluster := s.Key == config.KeyAdoptedExport || s.Key == config.KeyUncleanFromFiles
		if describesOldCluster {
			continue
		}
		if err := r.addSetting(file, s); err != nil {
			refused = append(refused, s)
		}
	}
	for _, s := range refused { // a value may be valid only together with a later one
		if err := r.addSetting(file, s); err != nil {
			r.notef("The setting %.200q of %s is left out: %s.", s.Key,
				cmp.Or(config.OneLine(s.Resource), "the cluster"), config.OneLine(err.Error()))
		}
	}
	if cluster[keyMinISR] == meaning.BuiltInMinISR && !r.Static.Automatic(keyMinISR) {
		cluster[keyMinISR] = r.Static.MinISRToStore(keyMinISR)
	}
	minISR := config.NewEffective(r.Static, cluster, nil).Int(keyMinISR)
	if int(minISR) > len(r.brokers) && cluster[keyMinISR] != meaning.BuiltInMinISR {
		cluster[keyMinISR] = strconv.Itoa(len(r.brokers))
		r.notef("The cluster's %s is %d instead of %d.", keyMinISR, len(r.brokers), minISR)
	}
}

func (r *rebuild) addSetting(file *config.Effective, s backup.Setting) error {
	resource := image.Resource{Type: s.ResourceType, Name: s.Resource}
	if r.settings[resource] == nil {
		r.settings[resource] = make(map[string]string)
	}
	values := r.settings[resource]
	values[s.Key] = s.Value
	var err error
	switch {
	case resource == clusterResource():
		err = r.checkClusterSetting(file, s.Key, values)
	case resource.Type == image.ResourceGroup:
		err = file.ValidateGroup(values)
	case resource.Type == image.ResourceClientMetrics:
		err = config.ValidateClientMetrics(values)
	default:
		err = errors.New("its resource is not restored")
	}
	if err != nil {
		delete(values, s.Key)
	}
	return err
}

func (r *rebuild) checkClusterSetting(file *config.Effective, key string, values map[string]string) error {
	_, listener, known := config.BaseKey(key)
	needsBrokers := key == "weir.topic.rule.min.replicas" || key == "weir.topic.rule.min.insync.replicas"
	switch {
	case strings.HasPrefix(key, image.ProtectionPrefix):
		return nil
	case !known:
		return errors.New("the key is unknown")
	case listener != "":
		return errors.New("it belongs to a listener of the old brokers")
	case config.NotTaken(key) != "":
		return errors.New(config.NotTaken(key))
	case key == config.KeyMinRacks && restoreplan.IsLower(strconv.Itoa(r.countRacks()), values[key]):
		return errors.New("--brokers names too few racks")
	case needsBrokers && restoreplan.IsLower(strconv.Itoa(len(r.brokers)), values[key]):
		return errors.New("there are too few brokers")
	}
	return file.ValidateBroker(values, false)
}

func (p *pointPlan) countRacks() int {
	racks := make(map[string]bool)
	for _, b := range p.brokers {
		racks[b.Rack] = true
	}
	return len(racks)
}

// describeDefaults returns what a topic inherits on this node of the new cluster.
func (r *rebuild) describeDefaults() map[string]string {
	defaults := make(map[string]string)
	for _, entry := range config.NewEffective(r.Static, r.settings[clusterResource()], nil).DescribeTopic(nil) {
		if entry.Value != nil {
			defaults[entry.Name] = *entry.Value
		}
	}
	return defaults
}
