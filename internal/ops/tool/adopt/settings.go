package adopt

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/zookeeper/convert"
	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/admin/profile"
)

// In ZooKeeper mode the brokers' files decided what controllers decide today. This file carries those settings over.

const (
	keyAuthorizer   = "authorizer.class.name"
	keySuperUsers   = "super.users"
	keyAllowIfNoACL = "allow.everyone.if.no.acl.found"
	keyMinISR       = "min.insync.replicas"
	keyTimestampGap = "log.message.timestamp.difference.max.ms"
	keyPastLimit    = "log.message.timestamp.before.max.ms"
	keyFutureLimit  = "log.message.timestamp.after.max.ms"

	anonymous = "User:ANONYMOUS"

	titleControllerLacks = "settings of the brokers that this controller's file lacks"
)

func needsAuthorizer(e *convert.Export) bool {
	return e.Image.ACLs().Len() > 0 || e.Settings[keyAuthorizer] != ""
}

// addedSettings returns what the conversion stores cluster-wide, beside the settings that ZooKeeper held. It depends on the
// export alone, so that all controllers get the same metadata.
func (p *plan) addedSettings() map[string]string {
	e := p.export
	added := map[string]string{config.KeyAdoptedExport: p.exportID, config.KeyZooKeeperChroot: e.Chroot, keyMinISR: e.Settings[keyMinISR]}
	stored := e.Image.Configs(image.ResourceBroker, "")
	if _, set := stored[config.KeyUnclean]; !set && config.IsTrue(e.Settings[config.KeyUnclean]) {
		added[config.KeyUnclean], added[config.KeyUncleanFromFiles] = "true", "true"
	}
	if e.Settings[keyPastLimit] == "" {
		added[keyPastLimit] = e.Settings[keyTimestampGap]
	}
	if e.Settings[keyFutureLimit] == "" { // before Kafka 4.0 there was no limit by default
		added[keyFutureLimit] = cmp.Or(e.Settings[keyTimestampGap], strconv.FormatInt(math.MaxInt64, 10))
	}
	maps.DeleteFunc(added, func(key, value string) bool { _, set := stored[key]; return set || value == "" })
	return added
}

// clusterSettings returns all cluster-wide settings of the converted cluster.
func (p *plan) clusterSettings() map[string]string {
	all := p.addedSettings()
	maps.Copy(all, p.export.Image.Configs(image.ResourceBroker, ""))
	return all
}

func (p *plan) addedRecords() (recs []records.Versioned) {
	added := p.addedSettings()
	for _, key := range slices.Sorted(maps.Keys(added)) {
		recs = append(recs, image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, key, new(added[key])))
	}
	return recs
}

func (r *Report) checkSettings(p *plan) {
	r.checkAuthorizer(p)
	added := p.addedSettings()
	for _, w := range config.NewEffective(p.Static, added, nil).Ignored() {
		r.add(Broken, titleCannotConvert, "the file that the export was made with has an invalid %s: %s", w.Key, w.Message)
	}
	r.checkDefaults(p.Node)
	effective := config.NewEffective(p.Static, p.clusterSettings(), nil)
	r.checkFlushing(p.Node, effective)
	r.checkMinimum(p.Node, effective)
	if p.Config.Controller {
		r.checkControllerKeys(p)
		r.checkControllerPort(p)
		r.checkLoginAtExported(p.Node, p.export.Settings)
	}
	if !p.Config.Broker {
		return
	}
	for _, key := range []string{keyMinISR, config.KeyUnclean, keyPastLimit, keyFutureLimit} {
		value, stored := added[key]
		own, set := p.Static.Raw(key)
		switch {
		case !stored:
		case set && !strings.EqualFold(config.Trim(own), value) || !set && (key == config.KeyUnclean || key == keyMinISR && value != "1"):
			r.add(Risk, "settings in which the brokers' files differ", "the cluster gets %s=%s, by the file that the export was made with, "+
				"but this broker's file has %s", key, value, cmp.Or(config.OneLine(own), "the default"))
		default:
			r.add(Advice, "settings that are stored cluster-wide, where they override the files", "%s=%s", key, value)
		}
	}
	r.checkSecrets(p)
	for _, d := range changedDefaults() {
		if _, set := p.Static.Raw(d.key); !set && (d.key != keyHostCheck || strings.HasSuffix(p.Config.InterBrokerProtocol, "SSL")) {
			r.add(Advice, "defaults that have changed; set the key to keep the old one", "%s is %s, and was %s", d.key, d.now, d.before)
		}
	}
}

const keyHostCheck = "ssl.endpoint.identification.algorithm"

type changedDefault struct{ key, now, before string }

// changedDefaults lists the defaults that changed between Kafka 0.11 and 3.9. An export does not tell the release, and a guess
// could shorten a retention, so they are only reported.
func changedDefaults() []changedDefault {
	return []changedDefault{
		{"delete.topic.enable", "true", "false before Kafka 1.0"},
		{keyHostCheck, "https", "empty before Kafka 2.0"},
		{"group.max.session.timeout.ms", "1800000", "300000 before Kafka 2.3"},
		{"message.max.bytes", "1048588", "1000012 before Kafka 2.5"},
		{"replica.lag.time.max.ms", "30000", "10000 before Kafka 2.5"},
		{"producer.id.expiration.ms", "86400000", "transactional.id.expiration.ms before Kafka 3.4"},
	}
}

// checkSecrets looks for the encrypted settings that the export has left out.
func (r *Report) checkSecrets(p *plan) {
	for _, secret := range p.export.Secrets {
		owner, key, _ := strings.Cut(secret, "/")
		if owner != "<default>" && owner != strconv.Itoa(int(p.nodeID)) {
			continue
		}
		severity, advice := Broken, "add it to this broker's file"
		if _, set := p.Static.Raw(key); set {
			severity, advice = Risk, "check that this broker's file has the same value"
		}
		r.add(severity, "secrets that were encrypted in ZooKeeper and are not carried over", "%s: %s", config.OneLine(key), advice)
	}
}

func (r *Report) checkAuthorizer(p *plan) {
	const standard = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	e := p.export
	class := config.CurrentAuthorizer(e.Settings[keyAuthorizer])
	switch {
	case e.WithoutACLs && p.Config.Broker && p.Static.Authorizer():
		r.add(Broken, titleCannotConvert, "this broker has an authorizer, but the export was made with --without-acls: export again, on this broker")
		return
	case !needsAuthorizer(e):
		return
	case class != "" && class != standard:
		r.add(Broken, titleCannotConvert, "the brokers have the authorizer %s, and Weir runs no Java classes", config.OneLine(class))
		return
	case !p.Static.Authorizer() && class == "":
		r.add(Broken, "ACLs that are not enforced", "ZooKeeper holds ACLs, but without an authorizer every client could do everything. "+
			"To enforce them from now on, set %s=%s. To leave them out, %s", keyAuthorizer, standard,
			adviseExport(convert.Choices{WithoutACLs: true, LeaderEpochs: e.LeaderEpochs}))
	case !p.Static.Authorizer():
		r.add(Broken, "the cluster has an authorizer, and without this line every client could do everything", "%s=%s", keyAuthorizer, standard)
	}
	if p.Static.JoinsByZooKeeper() && p.Static.Authorizer() && !mayListControllers(p) {
		r.add(Risk, "brokers would wait at their start", "they read zookeeper.connect as User:ANONYMOUS. Once the controllers run, "+
			`allow that user to describe the cluster, as in docs/operate/zookeeper.md, "SASL and ACLs"`)
	}
	if !p.Config.Controller || class == "" {
		return
	}
	own := p.Static.SuperUsers()
	if slices.ContainsFunc(strings.Split(e.Settings[keySuperUsers], ";"), func(user string) bool {
		return strings.TrimSpace(user) != "" && !slices.Contains(own, strings.TrimSpace(user))
	}) {
		r.add(Broken, titleControllerLacks, "%s", propertyLine(keySuperUsers, e.Settings[keySuperUsers]))
	}
	open := config.IsTrue(e.Settings[keyAllowIfNoACL])
	if open != p.Static.AllowIfNoACL() {
		r.add(Broken, titleControllerLacks, "%s=%t", keyAllowIfNoACL, open)
	}
}

// checkControllerPort warns if the controller's listener is a way around the logins of a secured cluster.
func (r *Report) checkControllerPort(p *plan) {
	secured := needsAuthorizer(p.export)
	for v := range p.export.Image.Records {
		_, login := v.Record.(*records.UserScramCredentialRecord)
		secured = secured || login
	}
	open := !p.Static.Authorizer() || p.Static.AllowIfNoACL() || slices.Contains(p.Static.SuperUsers(), anonymous)
	if secured && open && p.Config.ControllerProtocol == "PLAINTEXT" {
		r.add(Risk, "the controller port is open to clients without a login", "on a PLAINTEXT listener they are User:ANONYMOUS, who with "+
			`these settings may be able to delete topics and create users. Secure it, as in docs/operate/zookeeper.md, "SASL and ACLs"`)
	}
}

// mayListControllers reports whether an anonymous client on some host may describe the cluster.
func mayListControllers(p *plan) bool {
	open := p.Static.AllowIfNoACL()
	for e := range p.export.Image.ACLs().All() {
		if e.ResourceType != kmsg.ACLResourceTypeCluster {
			continue
		}
		open = false
		if (e.Principal == anonymous || e.Principal == "User:*") && e.Permission == kmsg.ACLPermissionTypeAllow &&
			slices.Contains([]kmsg.ACLOperation{kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter, kmsg.ACLOperationAll}, e.Operation) {
			return true
		}
	}
	return open || slices.Contains(p.Static.SuperUsers(), anonymous)
}

// checkControllerKeys compares a controller's file with the keys that cannot be stored in the metadata.
func (r *Report) checkControllerKeys(p *plan) {
	const (
		noEffect = "settings of the brokers that have no effect until this controller's file has them"
		raised   = "internal topics get up to three replicas unless this controller's file has these lines"
	)
	own := config.NewEffective(p.Static, nil, nil)
	for _, k := range []struct {
		name     string
		severity doctor.Severity
		title    string
	}{
		{"delete.topic.enable", Broken, titleControllerLacks},
		{"num.partitions", Risk, noEffect},
		{"default.replication.factor", Risk, noEffect},
		{"auto.leader.rebalance.enable", Risk, noEffect},
		{"leader.imbalance.check.interval.seconds", Risk, noEffect},
		{"offsets.topic.replication.factor", Advice, raised},
		{"transaction.state.log.replication.factor", Advice, raised},
	} {
		value, _ := own.Value(k.name)
		if k.name == "default.replication.factor" && own.Automatic(k.name) {
			value = "" // it depends on the number of brokers
		}
		if theirs := p.export.Settings[k.name]; theirs != "" && !strings.EqualFold(theirs, value) {
			r.add(k.severity, k.title, "%s", propertyLine(k.name, theirs))
		}
	}
}

func propertyLine(key, value string) string {
	return strings.TrimSuffix(profile.Format(map[string]string{key: value}), "\n")
}
