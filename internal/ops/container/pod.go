package container

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
)

// The variables of a pod of the Helm chart.
const (
	// PodPropertiesVariable holds the settings of all pods, and takes the place of server.properties.
	PodPropertiesVariable = "WEIR_POD_PROPERTIES"
	// PodLimitVariable names a file with a number. While the file exists, only pods with a lower number start their node.
	PodLimitVariable = "WEIR_POD_LIMIT_FILE"
	// PodGuardVariable names a file. While it exists, a node does not start with less security than it last had.
	PodGuardVariable = "WEIR_POD_GUARD_FILE"
	// PodSuperUserVariable is set if the nodes must admit each other without stored users or ACLs. A check then needs no data.
	PodSuperUserVariable = "WEIR_POD_SUPER_USER"

	podNameVariable     = "POD_NAME"
	controllersVariable = "WEIR_POD_CONTROLLERS"
	hostVariable        = "WEIR_POD_HOST_IP"
	zoneVariable        = "WEIR_POD_ZONE"
)

var podPlaceholder = lazy.Regexp(`\$\{pod:(\w+)(?::([^}]*))?}`)

// PodNumber returns the pod's number in its StatefulSet.
func (v Variables) PodNumber() (int, error) {
	name := v[podNameVariable]
	number, err := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
	if err != nil {
		return 0, fmt.Errorf("%s is %q, which does not end in a pod's number", podNameVariable, name)
	}
	return number, nil
}

// PodProperties returns this pod's server.properties. A StatefulSet has one template for all pods, so these placeholders
// stand for what differs:
//
//	${pod:number}           the pod's number
//	${pod:port:FIRST}       FIRST plus that number
//	${pod:controller:TEXT}  TEXT in a controller's pod, and nothing in the others
//	${pod:host}             the address of the pod's machine
//	${pod:zone}             the zone of that machine
func (v Variables) PodProperties() ([]byte, error) {
	number, err := v.PodNumber()
	if err != nil {
		return nil, err
	}
	var problems []error
	text := podPlaceholder().ReplaceAllStringFunc(v[PodPropertiesVariable], func(placeholder string) string {
		parts := podPlaceholder().FindStringSubmatch(placeholder)
		value, err := v.resolvePlaceholder(number, parts[1], parts[2])
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %s: %w", PodPropertiesVariable, placeholder, err))
		}
		return value
	})
	return []byte(text), errors.Join(problems...)
}

func (v Variables) resolvePlaceholder(number int, name, argument string) (string, error) {
	switch name {
	case "number":
		return strconv.Itoa(number), nil
	case "port":
		first, err := strconv.Atoi(argument)
		return strconv.Itoa(first + number), err
	case "controller":
		controllers, err := strconv.Atoi(v[controllersVariable])
		if err != nil {
			return "", fmt.Errorf("%s: %w", controllersVariable, err)
		}
		if number >= controllers {
			return "", nil
		}
		return argument, nil
	case "host":
		host := v[hostVariable]
		if host == "" {
			return "", errors.New(hostVariable + " is not set")
		}
		if strings.Contains(host, ":") {
			host = "[" + host + "]"
		}
		return host, nil
	case "zone":
		if v[zoneVariable] == "" {
			return "", errors.New("the pod has no label topology.kubernetes.io/zone; rackFromZone needs that label on the machines, " +
				"and the Kubernetes feature PodTopologyLabelsAdmission, which copies it")
		}
		return v[zoneVariable], nil
	}
	return "", errors.New("unknown placeholder")
}
