package packaging

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"weir/test/harness/testnode"
)

type imageConfig struct {
	User    string
	Env     []string
	Cmd     []string
	Volumes []string
}

// readDockerfile returns the settings of the last stage.
func readDockerfile(t *testing.T) (image imageConfig) {
	t.Helper()
	for line := range strings.Lines(read(t, source(t, "Dockerfile"))) {
		switch instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " "); instruction {
		case "FROM":
			image = imageConfig{}
		case "USER":
			image.User = rest
		case "ENV":
			image.Env = append(image.Env, rest)
		case "VOLUME":
			image.Volumes = append(image.Volumes, rest)
		case "CMD":
			check(t, json.Unmarshal([]byte(rest), &image.Cmd))
		}
	}
	return image
}

var buildLayerOnce = sync.OnceValue(func() error {
	root, err := testnode.Root()
	if err != nil {
		return err
	}
	_, err = local.try("go", "-C", root+"/packaging", "run", ".", "-layer", "-out", scratch+"/layer",
		"-version", testVersion)
	return err
})

type container struct {
	root    string
	network string
	ip      string
	name    string
	image   imageConfig
}

// with returns the container as its user sees it, with only the image's variables and the given ones.
func (c container) with(env ...string) host {
	enter := host{"nsenter", "--net=/run/netns/" + c.network, "unshare", "--uts", "sh", "-ec", `hostname "$0"; exec "$@"`, c.name}
	return slices.Concat(enter, host{"env", "-i"}, c.image.Env, env, host{"/usr/sbin/chroot", "--userspec=" + c.image.User, c.root})
}

// mountVolume mounts dir as an engine mounts a named volume, which takes the owner and mode of its mount point.
func (c container) mountVolume(t *testing.T, dir, at string) {
	t.Helper()
	local.sh(t, `chown --reference="$2" "$1"; chmod --reference="$2" "$1"; mount --bind "$1" "$2"`, dir, c.root+at)
}

// newContainers unpacks the image for each host name, and connects them to a bridge on which the test is 10.200.0.1.
func newContainers(t *testing.T, names ...string) []container {
	t.Helper()
	dir := newDir(t)
	check(t, buildLayerOnce())
	local.sh(t, `mkdir "$1"; cd "$1"; tar -xpf "$2" --numeric-owner
		ln -s bash usr/bin/sh; ln -s usr/bin usr/sbin usr/lib usr/lib64 .
		echo 'hosts: files' > etc/nsswitch.conf`, dir+"/root", scratch+"/layer/layer.tar")
	image := readDockerfile(t)

	local.sh(t, "ip link add pods type bridge; ip address add 10.200.0.1/24 dev pods; ip link set pods up")
	t.Cleanup(func() { local.run(t, "ip", "link", "delete", "pods") })
	var all []container
	hosts := "127.0.0.1 localhost\n"
	for i, name := range names {
		id := fmt.Sprintf("%s-%d", filepath.Base(dir)[3:], i)
		c := container{root: dir + "/" + id, network: id, ip: fmt.Sprintf("10.200.0.%d", i+2), name: name, image: image}
		local.run(t, "cp", "-al", dir+"/root", c.root)
		local.sh(t, `mkdir "$1.work"; mount -t overlay -o "lowerdir=/usr,upperdir=$1/usr,workdir=$1.work" base "$1/usr"
			mount -t tmpfs tmpfs "$1/usr/local"`, c.root)
		mountSystem(t, c.root)
		for _, volume := range c.image.Volumes {
			c.mountVolume(t, newDir(t), volume)
		}
		local.sh(t, `ip netns add "$1"; ip link add "v$1" type veth peer name eth0 netns "$1"; ip link set "v$1" master pods up
			ip -n "$1" address add "$2/24" dev eth0; ip -n "$1" link set eth0 up; ip -n "$1" link set lo up`, id, c.ip)
		hosts += c.ip + " " + name + "\n"
		all = append(all, c)
	}
	for _, c := range all {
		write(t, c.root+"/etc/hosts", hosts)
	}
	return all
}
