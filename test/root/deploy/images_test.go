package deploy

import "testing"

func TestImage(t *testing.T) {
	t.Parallel()
	f := newFiles(t)
	f.addBuildInputs(t)
	f.addTestcontainers(t)
	r := newRig(t, f, "images.sh")
	r.call(t, "build_image")
	r.runCases(t, "named_volume", "bitnami", "bitnami_users", "registry_service", "mount_of_root", "other_user",
		"forwarded_port", "compose", "start_script", "testcontainers")
}
