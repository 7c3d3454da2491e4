package discover

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"weir/internal/common/config"
)

// Node is a broker or a controller.
type Node struct {
	ID        int32
	Listeners []config.Listener // at least one

	kraftVersion int
}

func parseClusterID(data []byte) (string, error) {
	var v struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return "", err
	}
	if v.ID == "" {
		return "", errors.New("it holds no id")
	}
	return v.ID, nil
}

// parseNode reads a child of /brokers/ids or /controllers. An empty or wildcard host becomes reachedHost.
func parseNode(name string, data []byte, reachedHost string) (Node, error) {
	id, err := strconv.ParseUint(name, 10, 31)
	if err != nil {
		return Node{}, errors.New("the name is not a node id")
	}
	var v struct {
		Endpoints    []string          `json:"endpoints"`
		Protocols    map[string]string `json:"listener_security_protocol_map"`
		KRaftVersion int               `json:"kraft_version"`
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return Node{}, err
	}
	n := Node{ID: int32(id), kraftVersion: v.KRaftVersion}
	for _, endpoint := range v.Endpoints {
		listener, address, _ := strings.Cut(endpoint, "://")
		host, portText, err := net.SplitHostPort(address)
		port, portErr := strconv.ParseUint(portText, 10, 16)
		if err != nil || portErr != nil || v.Protocols[listener] == "" {
			return Node{}, fmt.Errorf("the endpoint %q is malformed or has no security protocol", endpoint)
		}
		// A standalone controller from zookeeper.properties listens on the same interfaces for both protocols.
		standalone := id >= config.EnsembleBaseID && v.KRaftVersion == 0
		if host == "" || net.ParseIP(host).IsUnspecified() || standalone {
			host = reachedHost
		}
		n.Listeners = append(n.Listeners, config.Listener{Name: listener, Host: host, Port: int(port), Protocol: v.Protocols[listener]})
	}
	if n.Listeners == nil {
		return Node{}, errors.New("it lists no endpoints")
	}
	return n, nil
}
