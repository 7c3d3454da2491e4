package kube

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

// HostIP is the address of the API server and of every machine, and so of node ports.
const HostIP = "10.200.0.1"

const (
	apiPort     = "6443"
	apiURL      = "https://" + HostIP + ":" + apiPort
	kubeletPort = 10250
	zones       = 3 // with one machine each
	startLimit  = 4 * time.Minute
)

// Cluster is a control plane with its stand-in. A test process can start only one.
type Cluster struct {
	t                *testing.T
	dir, logs, tools string
	images           map[string]string
	token            string
	client           *http.Client
	events           *os.File
	work             sync.WaitGroup
	pods             sync.Map // NAMESPACE.NAME → the *worker that last started under that name
}

// Start runs a cluster until the test ends. images maps the names of images to weir binaries. The folder logs is emptied, and gets
// the output of every program and pod, and a timeline in events.log.
func Start(t *testing.T, images map[string]string, logs string) *Cluster {
	testnode.NeedsNamespaces(t)
	c := &Cluster{t: t, dir: testnode.TempDir(t), logs: logs, tools: findTools(t), images: images, token: rand.Text()}
	c.must(errors.Join(os.RemoveAll(logs), os.MkdirAll(logs, 0o755)))
	events, err := c.openLog("events")
	c.must(err)
	c.events = events
	t.Cleanup(func() {
		c.work.Wait()
		c.must(events.Close())
	})
	c.must(testnode.RunShell(`ip address add $1/32 dev lo
		ip link add void type bridge
		ip link set void arp off up
		ip route add 10.0.0.0/8 dev void src $1`, HostIP))
	c.writeCredentials()
	c.startControlPlane()
	c.registerMachines()
	c.startServices()
	c.startKubelet()
	return c
}

func findTools(t *testing.T) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cmp.Or(os.Getenv("WEIR_KUBERNETES"), filepath.Join(cache, "weir-kubernetes")), "bin")
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm"} {
		if _, err := exec.LookPath(filepath.Join(dir, name)); err != nil {
			t.Fatalf("%v; go doc ./test/harness/kube shows how to install it", err)
		}
	}
	return dir
}

func (c *Cluster) writeCredentials() {
	ca := testcert.NewCA(c.t, "kubernetes")
	server := ca.Issue(testcert.Spec{Name: "kubernetes", Hosts: []string{HostIP}, Key: testcert.RSA})
	c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: true}}
	for name, content := range map[string][]byte{
		"ca.crt": ca.ChainPEM(), "tls.crt": server.ChainPEM(), "tls.key": server.KeyPEM(),
		"tokens.csv": []byte(c.token + ",admin,admin,system:masters\n"),
		"kubeconfig": fmt.Appendf(nil, `current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: admin, user: {token: %q}}]`, apiURL, c.token),
	} {
		c.must(os.WriteFile(filepath.Join(c.dir, name), content, 0o600))
	}
}

func (c *Cluster) startControlPlane() {
	await := func(path string) {
		testnode.Until(c.t, startLimit, path, func() error { return c.call(http.MethodGet, path, nil, nil) })
	}
	c.startDaemon("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
	c.startDaemon("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--advertise-address="+HostIP,
		"--service-cluster-ip-range=10.96.0.0/24", "--tls-cert-file=tls.crt", "--tls-private-key-file=tls.key",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-account-issuer="+apiURL,
		"--service-account-key-file=tls.key", "--service-account-signing-key-file=tls.key",
		"--feature-gates=PodTopologyLabelsAdmission=true")
	await("/readyz")
	c.startDaemon("kube-controller-manager", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0", "--root-ca-file=ca.crt",
		"--controllers=statefulset,deployment,replicaset,job,ttl-after-finished,disruption,endpointslice,serviceaccount,"+
			"root-ca-cert-publisher,pvc-protection,garbagecollector,namespace")
	await("/api/v1/namespaces/default/serviceaccounts/default")
}

func (c *Cluster) startDaemon(name string, args ...string) {
	cmd := c.Command(c.t.Context(), name, args...)
	cmd.Dir = c.dir
	c.must(c.startLogged(name, cmd))
	c.spawn(name, func() error { return errors.Join(errors.New("it has ended"), cmd.Wait()) })
}

// registerMachines also serves the kubelet's route for logs, from which Helm prints those of a failed hook.
func (c *Cluster) registerMachines() {
	for i := range zones {
		c.must(c.call(http.MethodPost, "/api/v1/nodes", object{
			"metadata": object{"name": fmt.Sprint("machine-", i), "labels": object{"topology.kubernetes.io/zone": fmt.Sprint("zone-", i)}},
			"status": object{
				"addresses":       []object{{"type": "InternalIP", "address": HostIP}},
				"daemonEndpoints": object{"kubeletEndpoint": object{"Port": kubeletPort}},
			},
		}, nil))
	}
	routes := http.NewServeMux()
	routes.HandleFunc("/containerLogs/{namespace}/{pod}/{container}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFileFS(w, r, os.DirFS(c.logs), r.PathValue("namespace")+"."+r.PathValue("pod")+".log")
	})
	server := &http.Server{Addr: fmt.Sprint(HostIP, ":", kubeletPort), Handler: routes}
	c.t.Cleanup(func() { c.must(server.Close()) })
	c.spawn("the server of logs", func() error { return server.ListenAndServeTLS(c.dir+"/tls.crt", c.dir+"/tls.key") })
}

// Command returns a command of helm or kubectl. It sees nothing of the user's environment, and so no other cluster.
func (c *Cluster) Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(c.tools, name), args...)
	cmd.Env = []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// Exec stands in for kubectl exec, and returns the command's combined output.
func (c *Cluster) Exec(ctx context.Context, namespace, pod string, args ...string) (string, error) {
	w, ok := c.pods.Load(namespace + "." + pod)
	if !ok {
		return "", fmt.Errorf("pod %s has not started", pod)
	}
	out, err := w.(*worker).command(ctx, args).CombinedOutput()
	return string(out), err
}

// Notef adds a line to the timeline.
func (c *Cluster) Notef(format string, args ...any) {
	fmt.Fprintln(c.events, time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// spawn runs a task in the background. Its error fails the test, unless the test has ended.
func (c *Cluster) spawn(name string, task func() error) {
	c.work.Go(func() {
		if err := task(); err != nil && c.t.Context().Err() == nil {
			c.t.Errorf("%s: %v", name, err)
		}
	})
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *Cluster) openLog(name string) (*os.File, error) {
	return os.OpenFile(filepath.Join(c.logs, name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

func (c *Cluster) startLogged(name string, cmd *exec.Cmd) error {
	file, err := c.openLog(name)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = file, file
	return errors.Join(cmd.Start(), file.Close())
}
