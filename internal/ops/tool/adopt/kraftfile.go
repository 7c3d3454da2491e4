package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/common/config"
	"weir/internal/ops/admin/profile"
)

// KRaftFile returns the server.properties with which a ZooKeeper-mode broker runs in KRaft mode, on Weir and on Apache Kafka.
// voters is the value of controller.quorum.voters; a broker whose id is among them becomes a controller too.
func KRaftFile(h config.Host, n Node, in config.Input, voters string) (string, error) {
	if !n.Static.JoinsByZooKeeper() {
		return "", fmt.Errorf("%s is not the file of a broker in ZooKeeper mode, which has zookeeper.connect and no process.roles", in.Name)
	}
	all, err := readDirectories(n)
	if err != nil {
		return "", err
	}
	id, err := findNodeID(n, all)
	if err != nil {
		return "", err
	}
	written, err := config.ParseSettings(in.Name, in.Text, in.Overrides) // with references to secrets unresolved
	if err != nil {
		return "", err
	}
	values := map[string]string{}
	for _, s := range written {
		if !config.IsRetired(s.Key) && s.Key != "broker.id" && s.Key != "controller.quorum.bootstrap.servers" {
			values[s.Key] = s.Value
		}
	}
	if n.Static.Authorizer() {
		values[keyAuthorizer] = n.Static.String(keyAuthorizer)
	}
	if advertised, set := n.Static.Raw("advertised.listeners"); set && values["advertised.listeners"] == "" {
		values["advertised.listeners"] = advertised // from advertised.host.name
	}
	var listeners []string
	for _, l := range n.Config.Listeners {
		listeners = append(listeners, l.String())
	}
	values["node.id"], values["process.roles"] = strconv.Itoa(int(id)), "broker"
	values["listeners"], values["controller.quorum.voters"] = strings.Join(listeners, ","), voters
	name := addControllerListener(n, values)
	for voter := range strings.SplitSeq(voters, ",") {
		if number, address, _ := strings.Cut(strings.TrimSpace(voter), "@"); number == values["node.id"] {
			values["process.roles"] = "broker,controller"
			values["listeners"] += "," + name + "://" + address
		}
	}
	text := profile.Format(values)
	return text, h.Check(config.Input{Name: "the new file", Text: []byte(text)}).Err()
}

// addControllerListener names the controllers' listener. Unless the settings say otherwise, it is secured like the brokers' own.
func addControllerListener(n Node, values map[string]string) (name string) {
	const namesKey, mapKey, mechanismKey = "controller.listener.names", "listener.security.protocol.map", "sasl.mechanism.controller.protocol"
	if values[namesKey] == "" {
		values[namesKey] = "CONTROLLER"
		if slices.ContainsFunc(n.Config.Listeners, func(l config.Listener) bool { return l.Name == values[namesKey] }) {
			values[namesKey] = config.EnsembleListener
		}
	}
	name, _, _ = strings.Cut(strings.ToUpper(strings.ReplaceAll(values[namesKey], " ", "")), ",")
	protocols := strings.Trim(n.Static.String(mapKey), ", ")
	if strings.Contains(","+strings.ToUpper(strings.ReplaceAll(protocols, " ", "")), ","+name+":") {
		return name
	}
	values[mapKey] = protocols + "," + name + ":" + n.Config.InterBrokerProtocol
	if strings.HasPrefix(n.Config.InterBrokerProtocol, "SASL") && values[mechanismKey] == "" {
		values[mechanismKey] = n.Static.String("sasl.mechanism.inter.broker.protocol")
	}
	for key, value := range maps.Clone(values) {
		if rest, ok := strings.CutPrefix(key, "listener.name."+strings.ToLower(n.Config.InterBroker)+"."); ok {
			if own := "listener.name." + strings.ToLower(name) + "." + rest; values[own] == "" {
				values[own] = value
			}
		}
	}
	return name
}
