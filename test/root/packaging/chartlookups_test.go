package packaging

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// chartWithObjects returns a copy of the chart whose lookups find the objects, which are YAML by kind and name. The name of a list is "".
func chartWithObjects(t *testing.T, objects string) string {
	t.Helper()
	chart := openChart(t)
	write(t, chart+"/objects.yaml", objects)
	path := chart + "/templates/_lookups.tpl"
	lookup := regexp.MustCompile(`lookup "\S+" ("\w+") \S+ (\([^)]*\)|[^ )]+)`)
	write(t, path, lookup.ReplaceAllString(read(t, path), `dig $1 $2 (dict) ($$.Files.Get "objects.yaml" | fromYaml)`))
	return chart
}

func TestChartChecksWhatIsInstalled(t *testing.T) {
	needsSandbox(t)
	const (
		running = `{StatefulSet: {weir: {kind: StatefulSet}},
  ConfigMap: {weir: {data: {clusterId: old, controllers: "3", protocol: PLAINTEXT}}}}`
		record      = `{data: {clusterId: old, controllers: "3", protocol: SASL_SSL}}`
		stopped     = "ConfigMap: {weir: " + record + ", weir-volumes: " + record + "}"
		confirmed   = "ConfigMap: {weir: " + record + "}"
		uninstalled = "ConfigMap: {weir-volumes: " + record + "}\nPersistentVolumeClaim: {'': {items: [{metadata: {name: data-weir-1}}]}}"
		secrets     = `Secret: {"": {items: []}, t: {data: {tls.key: eA==, tls.crt: eA==, ca.crt: eA==}}, a: {data: {password: eAo=}},
  no-ca: {data: {tls.key: eA==, tls.crt: eA==}}, newline: {data: {password: Cg==}}}`
	)
	erased := strings.Replace(uninstalled, "data-weir-1", "data-weir-other-1", 1)
	for _, c := range []struct{ objects, values, want string }{
		{running, "replicas=5", "<nil>"},
		{running, "replicas=5,controllers=5", "controllers cannot change from 3 to 5"},
		{running, "tls.secretName=t", "cannot be turned on or off"},
		{running, "clusterId=new", "clusterId cannot change from old to new"},
		{strings.Replace(running, ", protocol: PLAINTEXT", "", 1), "replicas=3", "upgrade it to chart 0.8 first"},
		{stopped, "tls.secretName=t", "turn off tls or auth"},
		{confirmed, "tls.secretName=t", "<nil>"},
		{uninstalled, secured, "<nil>"},
		{uninstalled, "replicas=3", "turn off tls or auth"},
		{uninstalled, secured + "controllers=1", "controllers cannot change from 3 to 1"},
		{erased, "controllers=1", "<nil>"},
		{secrets, secured, "<nil>"},
		{secrets, secured + "access.users.u.secretName=a", "<nil>"},
		{secrets, secured + "access.users.u.secretName=a,access.users.u.secretKey=k", "no value for the key k"},
		{secrets, "tls.secretName=missing", "does not exist"},
		{secrets, "tls.secretName=no-ca", "no value for the key ca.crt"},
		{secrets, secured + "auth.adminSecretName=newline", "no value for the key password"},
	} {
		_, err := local.try("helm", "template", "weir", chartWithObjects(t, c.objects), "--set", "clusterId=old,"+c.values)
		wantText(t, fmt.Sprint(err), c.want)
	}
}

func TestChartLeavesSecretsAndGlobalsToItsParent(t *testing.T) {
	needsSandbox(t)
	parent := newDir(t)
	write(t, parent+"/Chart.yaml", "{apiVersion: v2, name: parent, version: 1.0.0}")
	local.sh(t, `mkdir "$1/charts"; mv "$2" "$1/charts"`, parent, chartWithObjects(t, `Secret: {"": {items: []}}`))
	wantText(t, local.run(t, "helm", "template", parent, "--set", "weir.tls.secretName=later,global.storageClass=fast"), `secretName: "later"`)
}

func TestChartRefusesAnotherAuthority(t *testing.T) {
	needsSandbox(t)
	const first, second = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
	const objects = `
Secret:
  old: {data: {ca.crt: %s}}
  new: {data: {ca.crt: %s, tls.key: eA==, tls.crt: eA==}}
StatefulSet:
  weir:
    spec: {replicas: 3, template: {spec: {volumes: [{name: tmp}, {name: weir-tls, secret: {secretName: old}}]}}}
    status: {readyReplicas: %d}`
	encode := base64.StdEncoding.EncodeToString
	for _, c := range []struct {
		authorities string
		ready       int
		want        string
	}{
		{second, 3, "old and new trust different authorities"},
		{second, 2, "<nil>"},
		{second + strings.ReplaceAll(first, "\n", "\r\n"), 3, "<nil>"},
	} {
		chart := chartWithObjects(t, fmt.Sprintf(objects, encode([]byte(first)), encode([]byte(c.authorities)), c.ready))
		_, err := local.try("helm", "template", "weir", chart, "--set", "tls.secretName=new")
		wantText(t, fmt.Sprint(err), c.want)
	}
}

func TestNodesGuardTheirVolumesOnlyIfHelmCannot(t *testing.T) {
	needsSandbox(t)
	for _, c := range []struct {
		objects, values string
		want            bool
	}{
		{"{}", "replicas=3", true},
		{"{}", "tls.secretName=t", true},
		{"{}", "allowWeakerSecurity=true", false},
		{`Secret: {"": {items: []}}`, "replicas=3", false},
		{"ConfigMap: {weir-volumes: {kind: ConfigMap}}", "replicas=3", false},
		{"ConfigMap: {weir: {kind: ConfigMap}}", "replicas=3", false},
	} {
		manifest := local.run(t, "helm", "template", "weir", chartWithObjects(t, c.objects), "--set", c.values)
		if strings.Contains(manifest, "guardVolumes: ") != c.want {
			t.Errorf("%+v:\n%s", c, manifest)
		}
	}
}
