package container

import (
	"strings"
	"testing"
)

func TestPodProperties(t *testing.T) {
	const all = "${pod:number} broker${pod:controller:,C://:9093} ${pod:host}:${pod:port:30095} ${pod:zone} ${env:X}"
	for change, want := range map[string]string{
		"POD_NAME=a-1-weir-2":            "2 broker,C://:9093 10.0.0.1:30097 east ${env:X}",
		"POD_NAME=weir-3":                "3 broker 10.0.0.1:30098 ",
		"POD_NAME=weir-12":               "12 broker 10.0.0.1:30107 ",
		"WEIR_POD_HOST_IP=fd00::1":       " [fd00::1]:30095 ",
		"POD_NAME=weir-check":            "does not end in a pod's number",
		"POD_NAME=":                      "does not end in a pod's number",
		"WEIR_POD_ZONE=":                 "has no label topology.kubernetes.io/zone",
		"WEIR_POD_HOST_IP=":              "WEIR_POD_HOST_IP is not set",
		"WEIR_POD_CONTROLLERS=":          "WEIR_POD_CONTROLLERS: ",
		"WEIR_POD_PROPERTIES=${pod:num}": "${pod:num}: unknown placeholder",
	} {
		v := Variables{PodPropertiesVariable: all, podNameVariable: "weir-0", controllersVariable: "3", hostVariable: "10.0.0.1", zoneVariable: "east"}
		name, value, _ := strings.Cut(change, "=")
		v[name] = value
		got, err := v.PodProperties()
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("with %s: got %q, want %q", change, got, want)
		}
	}
}
