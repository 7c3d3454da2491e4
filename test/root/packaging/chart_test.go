package packaging

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

type probe struct {
	HTTPGet struct{ Path string } `yaml:"httpGet"`
}

type podContainer struct {
	Command []string
	Env     []struct {
		Name  string
		Value string
	}
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

func (c podContainer) variable(name string) string {
	for _, e := range c.Env {
		if e.Name == name {
			return e.Value
		}
	}
	return ""
}

// openChart returns a copy of the chart in which allowAnonymous is on, so that tests of other values need no auth.
func openChart(t *testing.T) string {
	t.Helper()
	chart := newDir(t) + "/weir"
	local.run(t, "cp", "-r", source(t, "packaging/helm/weir"), chart)
	values := read(t, chart+"/values.yaml")
	write(t, chart+"/values.yaml", strings.Replace(values, "\nallowAnonymous: false", "\nallowAnonymous: true", 1))
	return chart
}

// renderChart returns the ConfigMap's data and the pods' container, for the release "weir" in the namespace "ns".
func renderChart(t *testing.T, flags ...string) (data map[string]string, pod podContainer) {
	t.Helper()
	text := local.run(t, append([]string{"helm", "template", "weir", openChart(t), "-n", "ns"}, flags...)...)
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
			Data     map[string]string
			Spec     struct {
				Template struct {
					Spec struct{ Containers []podContainer }
				}
			}
		}
		err := decoder.Decode(&object)
		if errors.Is(err, io.EOF) {
			return data, pod
		}
		check(t, err)
		switch object.Kind + "/" + object.Metadata.Name {
		case "ConfigMap/weir":
			data = object.Data
		case "StatefulSet/weir":
			pod = object.Spec.Template.Spec.Containers[0]
		}
	}
}

func TestChartValues(t *testing.T) {
	needsSandbox(t)
	chart := openChart(t)
	local.run(t, "helm", "lint", "--strict", chart)
	local.run(t, "helm", "lint", "--strict", chart, "-f", chart+"/samples/secured.yaml", "--set", allFeatures)
	data, pod := renderChart(t, "--set-json", `config={"log.retention.bytes":10737418240,"log.cleanup.policy":["compact","delete"],"x":"$$$(A)"}`)
	wantText(t, pod.variable("WEIR_POD_PROPERTIES"), "log.retention.bytes=10737418240\n")
	wantText(t, pod.variable("WEIR_POD_PROPERTIES"), "log.cleanup.policy=compact,delete\n")
	wantText(t, pod.variable("WEIR_POD_PROPERTIES"), `x=\u0024\u0024\u0024(A)`)
	// Installed clusters depend on this derivation.
	if want := local.sh(t, "printf ns/weir | sha256sum")[:21] + "A"; data["clusterId"] != want {
		t.Errorf("cluster id %s, want %s", data["clusterId"], want)
	}
}

func TestChartSchemaRegistry(t *testing.T) {
	needsSandbox(t)
	const on, listener = "schemaRegistry.enabled=true", "weir.registry.listener=[::]:8081\n"
	for values, want := range map[string]string{
		"replicas=3":             "",
		on:                       listener,
		secured + on:             listener,
		"tls.secretName=t," + on: listener + "weir.registry.security.listener.name=CLIENT\n",
		`tls.secretName=t,config.authorizer\.class\.name=a,` + on: listener,
	} {
		_, pod := renderChart(t, "--set", values)
		got := ""
		for line := range strings.SplitSeq(pod.variable("WEIR_POD_PROPERTIES"), "\n") {
			if strings.HasPrefix(line, "weir.registry.") {
				got += line + "\n"
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}

const (
	secured     = "tls.secretName=t,auth.adminSecretName=a,"
	backups     = "backup.to=s3://b/a/"
	signOn      = secured + "console.enabled=true,console.oidcIssuer=https://i,console.oidcClientId=c"
	allFeatures = secured + "stableAddresses=true,rackFromZone=true,topics.t.partitions=2,external.type=NodePort,console.enabled=true," +
		"console.url=https://c,serviceAccount.create=true,commonLabels.a=b,podLabels.c=d,schemaRegistry.enabled=true," +
		"podMonitor.enabled=true,podMonitor.secretName=m"
)

func TestChartRefusesInvalidValues(t *testing.T) {
	needsSandbox(t)
	chart := openChart(t)
	for value, want := range map[string]string{
		"image.tag=1":                                  "schema",
		"topics.t.replicas=4":                          "more replicas than there are pods",
		"auth.adminSecretName=a":                       "needs tls.secretName",
		"access.users.u.secretName=s":                  "access needs auth.adminSecretName",
		secured + "access.users.u.password=p":          "schema",
		secured + "access.users.admin.secretName=s":    "must not list the administrator",
		"auth.adminName=root":                          "needs auth.adminSecretName",
		"external.type=NodePort":                       "or external.allowAnonymous",
		secured + "external.type=LoadBalancer":         "each load balancer needs a name",
		secured + "config.listeners=A://:1":            "listeners is already set",
		secured + "extraEnv[0].name=KAFKA_SUPER_USERS": "super.users is already set",
		`rackFromZone=true,config.broker\.rack=a`:      "broker.rack is already set",
		"console.enabled=true,console.url=https://c":   "so that users sign in",
		"console.enabled=true,config.listeners=A://:1": "only with the chart's own listeners",
		"console.enabled=true,console.oidcClientId=c":  "single sign-on needs console.oidcIssuer",
		signOn + ",console.connectSecretName=s":        "needs console.connectUrl",
		signOn + ",console.connectUrl=http://u:p@c":    "its password belongs in",
		"backup.to=/backup/a":                          "with backup.claimName",
		"backup.to=/a,backup.claimName=c":              "/backup/FOLDER",
		"goMemLimit=1Gi":                               "such as MiB or GiB",
		"replicas=1":                                   "at most replicas",
		`config.node\.id=1`:                            "sets node.id itself",
		"config.num.partitions=3":                      "escape the dots",
	} {
		_, err := local.try("helm", "template", chart, "--set", value)
		wantText(t, fmt.Sprint(err), want)
	}
}

func TestChartKeepsItsPodsWhenOnlyOtherObjectsChange(t *testing.T) {
	needsSandbox(t)
	_, before := renderChart(t, "--set", allFeatures)
	for change, limit := range map[string]string{"replicas=5": "5", "maintenance=true": "0", "topics.u.partitions=1": "3"} {
		data, after := renderChart(t, "--set", allFeatures, "--set", change)
		if !reflect.DeepEqual(before, after) || data["podLimit"] != limit {
			t.Errorf("%s: podLimit %q, want %q; container %+v, want %+v", change, data["podLimit"], limit, after, before)
		}
	}
}

// Pods that refuse the other nodes can still become ready, so only the check can stop such an update.
func TestChartRefusesAnotherNodeSubject(t *testing.T) {
	needsSandbox(t)
	local.sh(t, `mkdir -p /run/weir/tls; cd /run/weir/tls
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=weir -addext 'subjectAltName=DNS:*.weir.ns.svc.cluster.local' -keyout tls.key -out tls.crt
		cp tls.crt ca.crt`)
	for subject, want := range map[string]string{"CN=weir": "<nil>", "CN=other": "User:CN=weir lacks CLUSTER_ACTION"} {
		_, pod := renderChart(t, "--set", secured+"auth.nodeSubject="+subject)
		command := []string{"env"}
		for _, e := range pod.Env {
			command = append(command, e.Name+"="+e.Value)
		}
		out, err := local.try(append(command, "POD_NAME=weir-0", os.Getenv("WEIR_BIN"), "server", "--from-env", "--check=keys")...)
		wantText(t, fmt.Sprint(out, err), want)
	}
}

func TestChartPassesSingleSignOnToTheConsole(t *testing.T) {
	needsSandbox(t)
	const values = allFeatures + ",console.oidcIssuer=https://i,console.oidcClientId=c,console.oidcSecretName=s," +
		"console.oidcCaSecretName=authority,console.oidcScopes={a,b},console.oidcAudience=k"
	text := local.run(t, "helm", "template", openChart(t), "--set", values)
	for _, want := range []string{
		"--oidc-issuer=https://i", "--oidc-client-id=c", "--oidc-scopes=a,b", "--oidc-audience=k",
		"--oidc-ca=/run/weir/oidc/ca.crt", `secretName: "authority"`, `{name: "s", key: client-secret}`,
	} {
		wantText(t, text, want)
	}
}

func TestChartAddsConsoleProbesOnlyWithURL(t *testing.T) {
	needsSandbox(t)
	render := func(url string) string {
		return local.run(t, "helm", "template", openChart(t), "-s", "templates/console.yaml",
			"--set", secured+"console.enabled=true,console.url="+url)
	}
	if strings.Contains(render(""), "Probe") {
		t.Error("a console that listens on loopback has probes")
	}
	for _, route := range []string{"/livez", "/readyz"} {
		wantText(t, render("https://c/a/b/"), "httpGet: {path: "+route+", port: 9080}")
	}
}

func TestChartPassesConnectToTheConsole(t *testing.T) {
	needsSandbox(t)
	for _, base := range []string{"console.enabled=true", allFeatures} {
		values := base + ",console.connectUrl=https://c:8083,console.connectSecretName=login"
		text := local.run(t, "helm", "template", openChart(t), "--set", values)
		for _, want := range []string{
			"--connect=https://c:8083", "--connect-config=/run/weir/connect/connect.properties",
			"mountPath: /run/weir/connect,", `secretName: "login"`,
		} {
			wantText(t, text, want)
		}
	}
}

func TestChartSchedulesBackupsOnlyWhenAsked(t *testing.T) {
	needsSandbox(t)
	helm := []string{"helm", "template", openChart(t), "--set", allFeatures, "--set"}
	// These are another chart's values.
	if strings.Contains(local.run(t, append(helm, "backup.enabled=true,backup.keep=3")...), "weir-backup") {
		t.Error("the chart takes backups without backup.to")
	}
	const values = "backup.to=s3://b/p/,backup.keep=7d,backup.secretName=keys,backup.serviceAccountName=role," +
		"backup.extraArgs={--rate=5MB},backup.extraEnv[0].name=AWS_CA_BUNDLE"
	text := local.run(t, append(helm, values)...)
	for _, want := range []string{
		"--to=s3://b/p/", "--every=5m", "--keep=7d", "--rate=5MB", "--store-config=", `secretName: "keys"`,
		`serviceAccountName: "role"`, "AWS_CA_BUNDLE", "PodMonitor\nmetadata:\n  name: release-name-weir-backup",
	} {
		wantText(t, text, want)
	}
}

const loadBalancers = secured + "external.type=LoadBalancer,external.host=k{n}"

// valueSamples has the values for which the sample of their type is invalid, or has no effect without other values.
var valueSamples = map[string]struct{ json, needs string }{
	"access.acls":               {json: `[{"principal":"User:sample","topic":"t","allow":["read"]}]`, needs: secured},
	"access.users":              {json: `{"sample":{"secretName":"s"}}`, needs: secured},
	"auth.adminName":            {needs: secured},
	"auth.adminSecretName":      {needs: "tls.secretName=t"},
	"auth.nodeSubject":          {json: `"CN=sample"`, needs: secured},
	"console.readOnly":          {needs: allFeatures},
	"backup.claimName":          {needs: backups},
	"backup.extraEnv":           {needs: backups},
	"backup.paused":             {needs: backups},
	"backup.resources":          {needs: backups},
	"backup.secretName":         {needs: backups},
	"backup.serviceAccountName": {needs: backups},
	"backup.every":              {json: `"7m"`, needs: backups},
	"backup.keep":               {json: `"7d"`, needs: backups},
	"backup.extraArgs":          {json: `["--sample"]`, needs: backups},
	"backup.to":                 {json: `"s3://sample/a/"`},
	"console.connectSecretName": {needs: signOn + ",console.connectUrl=http://c"},
	"console.connectUrl":        {json: `"http://sample"`, needs: signOn},
	"console.oidcAudience":      {needs: signOn},
	"console.oidcCaSecretName":  {needs: signOn},
	"console.oidcSecretName":    {needs: signOn},
	"console.oidcScopes":        {json: `["sample"]`, needs: signOn},
	"console.oidcClientId":      {json: `"sample",console.oidcIssuer="https://i"`, needs: allFeatures},
	"console.oidcIssuer":        {json: `"https://sample",console.oidcClientId="c"`, needs: allFeatures},
	"console.resources":         {needs: allFeatures},
	"console.url":               {json: `"https://sample"`, needs: secured + "console.enabled=true"},
	"external.annotations":      {needs: allFeatures},
	"external.firstNodePort":    {needs: allFeatures},
	"external.host":             {needs: allFeatures},
	"external.sourceRanges":     {json: `["sample"]`, needs: loadBalancers},
	"external.type":             {json: `"NodePort"`, needs: secured},
	"podMonitor.secretName": {
		needs: secured + `podMonitor.enabled=true,config.weir\.metrics\.anonymous\.enable=true`,
	},
	"hooks.enabled":              {json: "false"},
	"podMonitor.labels":          {needs: allFeatures},
	"serviceAccount.annotations": {needs: allFeatures},
	"topics":                     {json: `{"sample":{"partitions":1}}`},

	// Neither of these two is valid without the other.
	"external.allowAnonymous": {json: `true,external.type="NodePort"`},
}

// helm upgrade --reuse-values puts the released defaults in the place of today's.
func TestChartRendersReleasedValues(t *testing.T) {
	needsSandbox(t)
	const folder = "packaging/helm/weir"
	file := filepath.Join(released.Source(t, folder), folder, "values.yaml")
	reused := newDir(t) + "/weir"
	local.run(t, "cp", "-r", source(t, folder), reused)
	write(t, reused+"/values.yaml", read(t, file))
	for _, values := range []string{"allowAnonymous=true", allFeatures} {
		want := local.run(t, "helm", "template", source(t, folder), "-f", file, "--set", values)
		if local.run(t, "helm", "template", reused, "--set", values) != want {
			t.Errorf("with %s, the manifests depend on a newer default", values)
		}
	}
}

func TestChartValuesReachTheManifests(t *testing.T) {
	needsSandbox(t)
	samples := map[string]string{
		"string": `"sample"`, "list": `[{"name":"sample"}]`, "map": `{"key":"sample"}`, "int": "4", "bool": "true",
	}
	// With five replicas, the sample is valid for both numbers.
	helm := []string{"helm", "template", "weir", "--set-json", "replicas=5"}
	for name, kind := range listChartValues(t, openChart(t)) {
		if name == "allowAnonymous" { // it only lifts a refusal; see TestChartIsOpenOnlyOnRequest
			continue
		}
		sample := cmp.Or(valueSamples[name].json, samples[kind])
		base := append(slices.Clone(helm), openChart(t), "--set="+valueSamples[name].needs)
		unchanged := local.run(t, base...)
		text := local.run(t, append(base, "--set-json", name+"="+sample)...)
		if text == unchanged || strings.Contains(sample, "sample") && !strings.Contains(text, "sample") {
			t.Errorf("%s does not reach the manifests", name)
		}
	}
}

func TestChartCluster(t *testing.T) {
	needsSandbox(t)
	// The fourth pod is one that kubectl scale has added.
	data, spec := renderChart(t, "--set-json", `config={"broker.rack":"${env:POD_NAME}"}`)
	var names []string
	for i := range 4 {
		names = append(names, fmt.Sprintf("weir-%d.weir.ns.svc.cluster.local", i))
	}
	pods := newContainers(t, names...)
	for _, c := range pods {
		for name, text := range data {
			write(t, c.root+"/etc/weir/"+name, text)
		}
		// A read-only root, and a volume as fsGroup leaves it.
		local.sh(t, `mount --rbind "$1" "$1"; mount -o remount,bind,ro "$1"; mount -t tmpfs tmpfs "$1/tmp"
			mount -t tmpfs -o gid=1000,mode=2775 tmpfs "$1/var/lib/kafka/data"; mkdir "$1/var/lib/kafka/data/lost+found"`, c.root)
	}

	startPod(t, pods[0], spec)
	awaitProbe(t, pods[0], spec.Startup, "200")
	awaitProbe(t, pods[0], spec.Liveness, "200")
	awaitProbe(t, pods[0], spec.Readiness, "503")
	startPod(t, pods[1], spec)
	startPod(t, pods[2], spec)
	stop := startPod(t, pods[3], spec)
	for _, c := range pods {
		awaitProbe(t, c, spec.Readiness, "200")
	}
	client, bootstrap := pods[0].with(), names[0]+":9092"
	client.produceAndConsume(t, bootstrap, "--replication-factor", "4")
	wantText(t, client.run(t, "weir", "broker-api-versions", "--bootstrap-server", bootstrap), "rack: weir-3")

	// A restarted pod that reaches the controllers, but cannot replicate, must hold up a rollout.
	stop()
	rule := `ip -n "$1" rule "$2" ipproto tcp dport 9092 prohibit`
	local.sh(t, rule, pods[3].network, "add")
	startPod(t, pods[3], spec)
	awaitProbe(t, pods[3], spec.Readiness, "503 replicas on this broker that are not in sync")
	awaitProbe(t, pods[3], spec.Liveness, "200")
	local.sh(t, rule, pods[3].network, "delete")
	awaitProbe(t, pods[3], spec.Readiness, "200")
}

func startPod(t *testing.T, c container, spec podContainer) (stop func()) {
	t.Helper()
	name, _, _ := strings.Cut(c.name, ".")
	var env []string
	for _, e := range spec.Env {
		if e.Name == "POD_NAME" {
			e.Value = name
		}
		env = append(env, e.Name+"="+e.Value)
	}
	return c.with(env...).start(t, spec.Command...)
}

// awaitProbe waits until the status code and body start with want.
func awaitProbe(t *testing.T, c container, p probe, want string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: testnode.Patience}
	testnode.Until(t, 2*testnode.Patience, c.name+p.HTTPGet.Path, func() error {
		response, err := client.Get("http://" + c.ip + ":9404" + p.HTTPGet.Path)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(response.Body)
		if got := fmt.Sprintf("%d %s", response.StatusCode, body); !strings.HasPrefix(got, want) {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return errors.Join(err, response.Body.Close())
	})
}
