package kube

import (
	"fmt"
	"strings"
	"testing"
)

func TestMissingFeaturesAreRefused(t *testing.T) {
	for want, extra := range map[string]struct{ pod, container string }{
		"<nil>":          {},
		"initContainers": {pod: `"initContainers": [],`},
		"hostPath":       {pod: `"volumes": [{"hostPath": {}}],`},
		"envFrom":        {container: `"envFrom": [],`},
		"subPath":        {container: `"volumeMounts": [{"subPath": "a"}],`},
		"exec":           {container: `"readinessProbe": {"exec": {}},`},
		"one container":  {container: `"command": ["sidecar"]}, {`},
	} {
		spec := fmt.Appendf(nil, `{%s "securityContext": {"runAsUser": 1}, "containers": [{%s "command": ["weir"]}]}`, extra.pod, extra.container)
		if _, err := parseSpec(spec); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
