package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
)

const (
	keyMinISR     = "min.insync.replicas"
	keyAuthorizer = "authorizer.class.name"
	keyDeletion   = "delete.topic.enable"

	securedWalk = `the login and the ACL of docs/operate/zookeeper.md, "SASL and ACLs"`
)

// controllerSettings is a controller's configuration.
type controllerSettings struct {
	values        map[string]string
	explicit      map[string]bool // not a default
	uncleanInFile string          // what decides without a stored value
	builtInMinISR bool            // nobody has chosen the cluster's minimum
}

// checkProtections refuses a broker whose protection of data or access would be lost. The running node warns of other differences.
func checkProtections(static *config.Static, c controllerSettings) error {
	refuse := func(key, value, effect, more string, related ...string) error {
		const format = "the controllers have %s=%s, which decides %s; " +
			"add %s=%s to the controllers' file (zookeeper.properties) and restart them%s. " +
			"In a compose file, give the ZooKeeper service this broker's values of %s"
		variables := listVariables(static, append([]string{key}, related...))
		return static.Refuse(key, fmt.Sprintf(format, key, c.values[key], effect, key, value, more, variables))
	}
	switch {
	case static.Authorizer() && c.values[keyAuthorizer] == "":
		return refuse(keyAuthorizer, static.String(keyAuthorizer), "who may change topics, settings and ACLs",
			"; brokers then need "+securedWalk, "super.users", "allow.everyone.if.no.acl.found")
	case !static.Bool(keyDeletion) && c.values[keyDeletion] != "false":
		return refuse(keyDeletion, "false", "whether topics can be deleted", "")
	}
	return nil
}

// listVariables names the variables for those of the keys that are set.
func listVariables(static *config.Static, keys []string) string {
	var names []string
	for _, key := range keys {
		if _, isSet := static.Raw(key); isSet {
			names = append(names, "KAFKA_"+strings.ToUpper(strings.ReplaceAll(key, ".", "_")))
		}
	}
	return strings.Join(names, ", ")
}

// raisesMinISR reports whether the file's minimum is to be stored. It replaces the built-in one even if it is lower.
func raisesMinISR(static *config.Static, c controllerSettings) bool {
	_, set := static.Raw(keyMinISR)
	current, _ := strconv.Atoi(c.values[keyMinISR])
	return set && (c.builtInMinISR || int(static.Int(keyMinISR)) > current)
}

// reconcile compares the broker's file with the controllers' settings, and raises the cluster's min.insync.replicas to the file's.
// It returns c with the controllers' settings, and the members that they know, which in a new quorum may not vote yet.
func (b Bootstrap) reconcile(ctx context.Context, static *config.Static, c config.Controllers, isNew bool) (_ config.Controllers, err error) {
	if c.Protocol != "PLAINTEXT" {
		return c, nil
	}
	var settings controllerSettings
	err = b.askAny(ctx, c, "waiting for a controller's port, which brokers need besides zookeeper.connect", func(v config.Voter) (err error) {
		settings, err = describeSettings(ctx, v)
		return err
	})
	if err != nil {
		return c, err
	}
	if err := checkProtections(static, settings); err != nil { // a broker that is refused changes nothing
		return c, err
	}
	if err := compareWithAll(ctx, static, c.Voters); err != nil {
		return c, err
	}
	if err := b.reconcileUnclean(ctx, static, c, settings, isNew); err != nil {
		return c, err
	}
	if raisesMinISR(static, settings) {
		value := strconv.Itoa(int(static.Int(keyMinISR)))
		err := b.askAny(ctx, c, "waiting for the active controller to store "+keyMinISR, func(v config.Voter) error {
			return store(ctx, v, setForCluster(value, keyMinISR))
		})
		if err != nil {
			return c, err
		}
		b.Logger.Info("set the cluster's "+keyMinISR+" to the value in this broker's file",
			"from", settings.values[keyMinISR], "to", value)
	}
	members := strings.Split(settings.values["controller.quorum.bootstrap.servers"], ",")
	c.Others, c.Unclean = slices.DeleteFunc(members, func(m string) bool { return m == "" }), settings.uncleanInFile
	return c, nil
}

// compareWithAll returns the first refusal among the voters that respond. Each has its own file, and any may become the leader.
func compareWithAll(ctx context.Context, static *config.Static, voters []config.Voter) error {
	_, setsDeletion := static.Raw(keyDeletion)
	if _, setsAuthorizer := static.Raw(keyAuthorizer); !setsDeletion && !setsAuthorizer {
		return nil
	}
	for _, v := range voters {
		settings, err := describeSettings(ctx, v)
		if err != nil {
			continue // a broker must be able to start while a minority is down
		}
		if err := checkProtections(static, settings); err != nil {
			return fmt.Errorf("controller %d at %s: %w", v.ID, v.HostPort, err)
		}
	}
	return nil
}

// askAny retries until ask succeeds with one of the voters.
func (b Bootstrap) askAny(ctx context.Context, c config.Controllers, waiting string, ask func(config.Voter) error) error {
	return b.retry(ctx, waiting, func() error {
		var failures []string
		for _, v := range c.Voters {
			err := ask(v)
			if err == nil {
				return nil
			}
			if errors.Is(err, kerr.ClusterAuthorizationFailed) {
				return fmt.Errorf("controller %d at %s: %w; on a PLAINTEXT controller listener brokers are User:ANONYMOUS. "+
					"Do not make that a super user; give them %s", v.ID, v.HostPort, err, securedWalk)
			}
			failures = append(failures, v.String()+": "+err.Error())
		}
		return temporary{errors.New(strings.Join(failures, "; "))}
	})
}

func describeSettings(ctx context.Context, v config.Voter) (controllerSettings, error) {
	req := &kmsg.DescribeConfigsRequest{Version: 4, IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(v.ID))},
	}}
	resp := &kmsg.DescribeConfigsResponse{Version: req.Version}
	c := controllerSettings{values: map[string]string{}, explicit: map[string]bool{}, uncleanInFile: "false"}
	if err := request(ctx, v.String(), req, resp); err != nil {
		return c, err
	}
	if len(resp.Resources) != 1 {
		return c, errNoController
	}
	for _, entry := range resp.Resources[0].Configs {
		if c.explicit[entry.Name] = entry.Source != kmsg.ConfigSourceDefaultConfig; entry.Value != nil {
			c.values[entry.Name] = *entry.Value
		} else if c.explicit[entry.Name] { // the value is hidden, as that of config.KeyUncleanFromFiles is
			c.values[entry.Name] = ""
		}
		for _, s := range entry.ConfigSynonyms {
			if s.Name == config.KeyUnclean && s.Source == kmsg.ConfigSourceStaticBrokerConfig && s.Value != nil {
				c.uncleanInFile = *s.Value
			}
			if config.IsBuiltInMinISR(config.Synonym{Name: s.Name, Value: s.Value, Source: int8(s.Source)}) {
				c.builtInMinISR = true
			}
		}
	}
	return c, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// setForCluster returns a request that gives cluster-wide keys one value.
func setForCluster(value string, keys ...string) *kmsg.IncrementalAlterConfigsRequest {
	cluster := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	for _, key := range keys {
		cluster.Configs = append(cluster.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpSet, Value: &value})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{cluster}}
}

func store(ctx context.Context, v config.Voter, req *kmsg.IncrementalAlterConfigsRequest) error {
	resp := &kmsg.IncrementalAlterConfigsResponse{Version: req.Version}
	if err := request(ctx, v.String(), req, resp); err != nil {
		return err
	}
	if len(resp.Resources) != 1 {
		return errNoController
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}
