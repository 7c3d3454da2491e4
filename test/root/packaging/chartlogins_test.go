package packaging

import (
	"fmt"
	"testing"
)

func TestChartIsOpenOnlyOnRequest(t *testing.T) {
	needsSandbox(t)
	const (
		refused  = "or allowAnonymous=true"
		listener = `config.listeners=A://:9092,config.listener\.security\.protocol\.map=CONTROLLER:SSL\,A:`
		ownACLs  = listener + `SASL_SSL,config.authorizer\.class\.name=a,`
	)
	for _, c := range []struct{ values, want string }{
		{"replicas=3", refused},
		{"tls.secretName=t", refused},
		{"external.allowAnonymous=true", refused}, // which has no effect without external.type
		{listener + "SSL", refused},
		{listener + `SASL_SSL,config.listeners=A://:9092\,PLAINTEXT://:9096`, refused},
		{"allowAnonymous=true", "<nil>"},
		{"external.type=NodePort,external.allowAnonymous=true", "<nil>"},
		{"external.type=NodePort,allowAnonymous=true", "or external.allowAnonymous"},
		{secured, "<nil>"},
		{listener + "SASL_SSL,hooks.enabled=false", "<nil>"},
		{listener + `SSL,config.ssl\.client\.auth=required,hooks.enabled=false`, "<nil>"},

		{secured + "podMonitor.enabled=true", "needs podMonitor.secretName"},
		{secured + `podMonitor.enabled=true,config.weir\.metrics\.anonymous\.enable=true`, "<nil>"},
		{"allowAnonymous=true,podMonitor.enabled=true", "<nil>"},
		{allFeatures + ",access.users.weir-metrics.secretName=s", "must not list the PodMonitor's user"},
		{ownACLs, "the Jobs read the pods' metrics"},
		{listener + "SASL_SSL", "the Jobs read the pods' metrics"},
		{listener + `SASL_SSL,config.listeners=A://:9092\,PLAINTEXT://:9096,allowAnonymous=true`, "<nil>"},
		{ownACLs + "hooks.enabled=false", "<nil>"},
	} {
		_, err := local.try("helm", "template", source(t, "packaging/helm/weir"), "--set", c.values)
		wantText(t, fmt.Sprint(err), c.want)
	}
}

func TestChartGivesThePodMonitorALogin(t *testing.T) {
	needsSandbox(t)
	text := local.run(t, "helm", "template", "weir", source(t, "packaging/helm/weir"), "-n", "ns", "--set", allFeatures)
	for _, want := range []string{
		"scheme: https", "serverName: weir.ns.svc.cluster.local", `secret: {name: "t", key: ca.crt}`,
		`password: {name: "m", key: password}`, "username: d2Vpci1tZXRyaWNz",
		`{\"allow\":[\"describe\"],\"cluster\":true,\"principal\":\"User:weir-metrics\"}`,
	} {
		wantText(t, text, want)
	}
}
