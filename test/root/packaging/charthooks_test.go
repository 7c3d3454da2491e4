package packaging

import (
	"strings"
	"testing"
)

func TestChartHooks(t *testing.T) {
	needsSandbox(t)
	for values, c := range map[string]struct{ want, unwanted string }{
		"replicas=3":       {`"helm-hook","roll"`, "podFailurePolicy"}, // older Kubernetes refuses that field
		"tls.secretName=t": {"hook: pre-install,pre-upgrade", "hook: pre-upgrade"},
		"tls.secretName=":  {"hook: pre-upgrade", "pre-install"},
		`podAnnotations.linkerd\.io/inject=enabled`: {`"linkerd.io/inject":"disabled"`, `"enabled"`},
		"resources.limits.memory=1Gi":               {`\"limits\":{\"memory\":\"1Gi\"}`, "$(POD_NAME)"},
	} {
		text := local.run(t, "helm", "template", openChart(t), "-s", "templates/hooks.yaml", "--set", values)
		if !strings.Contains(text, c.want) || strings.Contains(text, c.unwanted) {
			t.Errorf("%s: want %s without %s, got\n%s", values, c.want, c.unwanted, text)
		}
	}
}
