package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/common/security/testcert"
	"weir/test/harness/released"
)

// reinstallFromTemplate acts as a pipeline that applies rendered manifests, and forgets its values.
func reinstallFromTemplate(r *release) {
	const (
		values  = "--set=replicas=1,controllers=1,allowAnonymous=true,image=" + currentImage
		secured = "--set=tls.secretName=weir-tls,auth.adminSecretName=weir-admin"
	)
	manifest := filepath.Join(r.t.TempDir(), "manifest.yaml")
	apply := func(args ...string) {
		text := r.run("helm", append([]string{"template", "weir", "--no-hooks", values}, args...)...)
		r.must(os.WriteFile(manifest, []byte(text), 0o600))
		r.run("kubectl", "apply", "-f", manifest)
	}
	remove := func() {
		r.run("kubectl", "delete", "-f", manifest)
		r.run("kubectl", "wait", "--for=delete", "pod/weir-0", fmt.Sprint("--timeout=", waitLimit))
	}
	checkTopic := func() {
		r.awaitPods()
		r.weir("topic", "describe", topic)
	}
	r.ca = testcert.NewCA(r.t, "authority")
	r.issueCertificate(r.domain(), "*."+r.domain())
	oldChart := filepath.Join(released.Source(r.t, chartFolder), chartFolder)
	apply(oldChart, secured, "--set=image="+releasedImage)
	r.awaitPods()
	r.weir("topic", "create", topic)
	remove()

	apply(chart)
	r.await("the node's refusal", func() error {
		log, err := r.try("kubectl", "logs", "weir-0")
		if err == nil && !strings.Contains(log, "turn off auth") {
			return fmt.Errorf("its log is:\n%s", log)
		}
		return err
	})
	apply(chart, "--set=allowWeakerSecurity=true")
	checkTopic()
	remove()

	apply(chart) // open data needs no value
	checkTopic()
	remove()

	apply(chart, secured)
	checkTopic()
	remove()
	// For Helm itself, the deleted ConfigMap weir-volumes is the confirmation.
	r.run("helm", "install", "weir", chart, values)
	checkTopic()
}
