package kubernetes

// installWithNamedRights acts as a pipeline that may read no ConfigMaps but those of its release.
func installWithNamedRights(r *release) {
	const allVerbs = "--verb=get,list,watch,create,update,patch,delete"
	for role, rule := range map[string][]string{
		"objects": {allVerbs, "--resource=secrets,services,statefulsets,poddisruptionbudgets"},
		"create":  {"--verb=create", "--resource=configmaps"},
		"own":     {allVerbs, "--resource=configmaps", "--resource-name=weir", "--resource-name=weir-volumes"},
	} {
		r.run("kubectl", append([]string{"create", "role", role}, rule...)...)
		r.run("kubectl", "create", "rolebinding", role, "--role="+role, "--user=pipeline")
	}
	r.run("helm", "install", "weir", chart, "--kube-as-user=pipeline",
		"--set=replicas=1,controllers=1,allowAnonymous=true,image="+currentImage)
	r.awaitPods()
}
