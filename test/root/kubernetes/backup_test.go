package kubernetes

import (
	"context"
	"fmt"
	"strings"

	"weir/internal/common/security/testcert"
)

// restoreLostRelease backs up a secured release to a volume. It brings back a topic, and then restores everything
// into an open release with another cluster id.
func restoreLostRelease(r *release) {
	const (
		url    = "/backup/first"
		values = "--set=replicas=1,controllers=1,image=" + currentImage +
			",backup.claimName=backups,backup.secretName=store,backup.every=1h,backup.keep=7d"
	)
	r.ca = testcert.NewCA(r.t, "authority")
	r.issueCertificate(r.domain(), "*."+r.domain())
	r.run("kubectl", "create", "secret", "generic", "weir-admin", "--from-literal=password="+password)
	r.run("kubectl", "create", "secret", "generic", "store",
		"--from-literal=store.properties=rsm.config.compression.enabled=true")
	r.run("kubectl", "create", "-f", "testdata/claim.yaml")
	r.run("helm", "install", "weir", chart, values, "--set=tls.secretName=weir-tls,auth.adminSecretName=weir-admin")
	r.awaitPods()
	r.weir("topic", "create", topic)
	r.weir("produce", topic, "precious")
	r.must(r.upgrade("--set=backup.to=" + url))
	r.awaitInBackupPod(topic, "backup", "list", "--from", url, "--point", "1")

	r.weir("topic", "delete", topic, "-y")
	r.must(r.runInBackupPod(topic, "restore", "--from", url, "--topic", topic, "--execute"))
	r.must(r.runInBackupPod("precious", "consume", topic))

	r.run("helm", "uninstall", "weir")
	r.run("kubectl", "delete", "pvc/data-weir-0", "configmap/weir-volumes")
	r.run("helm", "install", "weir", chart, values,
		"--set=allowAnonymous=true,clusterId=QOfnZcV2QUOKkeBBK4RQ4Q,backup.paused=true,backup.to="+url)
	r.awaitPods()
	r.awaitInBackupPod("QOfnZcV2QUOKkeBBK4RQ4Q", "cluster", "cluster-id")
	r.must(r.runInBackupPod(topic, "restore", "--from", url, "--execute", "--yes"))
	r.must(r.runInBackupPod("precious", "consume", topic))

	r.must(r.upgrade("--set=backup.paused=false,backup.to=/backup/second"))
	r.awaitInBackupPod(topic, "backup", "list", "--from", "/backup/second", "--point", "1")
}

// runInBackupPod runs a command of weir, whose output must contain want.
func (r *release) runInBackupPod(want string, args ...string) error {
	pod, err := r.try("kubectl", "get", "pods", "--selector=app.kubernetes.io/name=weir-backup",
		"-o", "jsonpath={.items[*].metadata.name}")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), waitLimit)
	defer cancel()
	out, err := r.cluster.Exec(ctx, r.namespace, pod, append([]string{"weir"}, args...)...)
	if err != nil {
		return fmt.Errorf("weir %q: %w\n%s", args, err, out)
	}
	if !strings.Contains(out, want) {
		return fmt.Errorf("weir %q does not print %q:\n%s", args, want, out)
	}
	return nil
}

func (r *release) awaitInBackupPod(want string, args ...string) {
	r.t.Helper()
	r.await("the backup's pod", func() error { return r.runInBackupPod(want, args...) })
}
