package packaging

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestChartIgnoresLeftoverValues(t *testing.T) {
	needsSandbox(t)
	chart := openChart(t)
	plain := local.run(t, "helm", "template", chart)
	if strings.Contains(plain, "Warning") {
		t.Errorf("the defaults give a warning:\n%s", plain)
	}
	warningLine := regexp.MustCompile(`(?m)^# Warning: .*\n`)
	for values, warnings := range map[string][]string{
		`{replicaCount: 5, storage: {class: a}, "a\nb: c": 1}`: {`"replicaCount"`, `"storage.class"`, `"a\nb: c"`},

		`{tls: false, topics: [{name: auth}], console: true}`:       {`"tls"`, `"topics"`, `"console"`},
		`{access: {users: [a]}}`:                                    {`"access.users"`},
		`{access: {users: {a: null}}}`:                              nil,
		`{auth: none, hooks: [], serviceAccount: a}`:                {`"auth"`, `"hooks"`, `"serviceAccount"`},
		`{tls: {enabled: false, existingSecret: a}}`:                {`"tls.existingSecret"`},
		`{auth: {clientProtocol: plaintext}, author: a}`:            {`"auth.clientProtocol"`, `"author"`},
		`{networkPolicy: {enabled: false}, ingress: {tls: a}}`:      {`"networkPolicy"`, `"ingress"`},
		`{external: {enabled: false, type: NodePort}}`:              {`"external"`},
		`{external: {host: h}, console: {url: "https://c"}}`:        {"need external.type", "need console.enabled"},
		`{global: {storageClass: a}, enabled: false}`:               {"use storage.className", "needs a condition"},
		`{serviceAccount: {annotations: {a: b}}}`:                   {"needs serviceAccount.create"},
		`{podLabels: {app.kubernetes.io/name: a}}`:                  {"sets the label"},
		`{tolerations: {}, affinity: [], extraEnv: "", config: []}`: nil,
	} {
		file := newDir(t) + "/values.yaml"
		write(t, file, "---\n"+values)
		text := local.run(t, "helm", "template", chart, "-f", file)
		if warningLine.ReplaceAllString(text, "") != plain {
			t.Errorf("%s changes the manifests", values)
		}
		installed := local.run(t, "helm", "install", "weir", chart, "--dry-run=client", "-f", file)
		_, notes, _ := strings.Cut(installed, "\nNOTES:")
		for _, want := range warnings {
			wantText(t, strings.Join(warningLine.FindAllString(text, -1), ""), want)
			wantText(t, notes, want)
		}
	}
}

func TestChartRefusesOnlySecurityThatIsMissing(t *testing.T) {
	needsSandbox(t)
	const (
		warning = "# Warning: the value"
		mapped  = `hooks.enabled=false,config.listeners=A://:9092,` +
			`config.listener\.security\.protocol\.map=CONTROLLER:SSL\,A:`
		fromEnv = "extraEnv[0].name=KAFKA_LISTENERS,extraEnv[0].value=SSL://:9092,"
	)
	for _, c := range []struct{ values, want string }{
		{"tls=true", "asks for TLS"},
		{"tls.enabled=true", "asks for TLS"},
		{"tls.secretname=t", "asks for TLS"},
		{"enableTLS=true", "asks for TLS"},
		{"allowPlaintextListener=false", "asks for TLS"},
		{"listeners[0].protocol=SASL_SSL", "asks for TLS"},
		{mapped + "PLAINTEXT,tls.enabled=true", "asks for TLS"},
		{"auth.sasl.enabled=true", "asks for logins"},
		{"tls.secretName=t,auth.enabled=true", "asks for logins"},
		{mapped + "SASL_SSL,enableACLs=true", "asks for ACLs"},
		{secured + "tls.clientAuth=required", "asks for client certificates"},
		{secured + "networkPolicy.enabled=true", "asks for a network policy"},
		{secured + "storage.encrypted=true", "asks for encrypted volumes"},
		{loadBalancers + ",external.loadBalancerSourceRanges={a}", "asks for a limit on source addresses"},
		{"console.enabled=true,console.readonly=true", "asks for a read-only console"},
		{secured + "tls.enabled=true,auth.sasl.enabled=true,acls=true", warning},
		{mapped + "SASL_SSL,tls.enabled=true,auth.enabled=true", warning},
		{mapped + `SSL,config.ssl\.client\.auth=required,mtls=true`, warning},
		{fromEnv + "tls.enabled=true", warning},
		{"topics.auth.partition=1,tls.disabled=true,securityContext.runAsNonRoot=true", warning},
	} {
		t.Run(c.values, func(t *testing.T) {
			text, err := local.try("helm", "template", openChart(t), "--set", c.values)
			wantText(t, fmt.Sprint(text, err), c.want)
		})
	}
}
