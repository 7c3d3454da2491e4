package packaging

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
)

type imageConfig struct {
	User    string
	Env     []string
	Cmd     []string
	Volumes map[string]struct{}
}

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
	local.run(t, "tar", "-xf", artifact(t, "*.image.tar"), "-C", dir)
	var manifest []struct {
		Config string
		Layers []string
	}
	check(t, json.Unmarshal([]byte(read(t, dir+"/manifest.json")), &manifest))
	var image struct{ Config imageConfig }
	check(t, json.Unmarshal([]byte(read(t, dir+"/"+manifest[0].Config)), &image))
	local.sh(t, `cd "$1"; shift; mkdir root; for layer; do tar -xpf "$layer" --numeric-owner -C root; done`,
		append([]string{dir}, manifest[0].Layers...)...)

	local.sh(t, "ip link add pods type bridge; ip address add 10.200.0.1/24 dev pods; ip link set pods up")
	t.Cleanup(func() { local.run(t, "ip", "link", "delete", "pods") })
	var all []container
	hosts := "127.0.0.1 localhost\n"
	for i, name := range names {
		id := fmt.Sprintf("%s-%d", filepath.Base(dir)[3:], i)
		c := container{root: dir + "/" + id, network: id, ip: fmt.Sprintf("10.200.0.%d", i+2), name: name, image: image.Config}
		local.run(t, "cp", "-al", dir+"/root", c.root)
		mountSystem(t, c.root)
		for volume := range c.image.Volumes {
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
