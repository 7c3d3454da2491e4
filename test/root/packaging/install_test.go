package packaging

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

const loopback = "127.0.0.1:9092"

// serveFrom runs a node with the defaults, in an empty directory, with bin first in PATH.
func serveFrom(t *testing.T, bin string) host {
	t.Helper()
	h := host{"env", "-i", "-C", newDir(t), "PATH=" + bin + ":/usr/bin:/bin"}
	stop := h.start(t, bin+"/weir", "server")
	h.produceAndConsume(t, loopback)
	stop()
	return h
}

func TestArchive(t *testing.T) {
	needsSandbox(t)
	dir := newDir(t)
	local.run(t, "tar", "-xzf", artifact(t, "*.tar.gz"), "--strip-components=1", "-C", dir)
	wantText(t, serveFrom(t, dir+"/bin").run(t, "weir", "version"), testVersion)
	local.run(t, "helm", "lint", dir+"/packaging/helm/weir", "--set=allowAnonymous=true")
	checkManual(t, dir)
	checkShellSupport(t, dir+"/share")

	licenses := read(t, dir+"/THIRD-PARTY-LICENSES")
	wantText(t, licenses, "===== Go/LICENSE")
	modules := regexp.MustCompile(`\tdep\t(\S+)\t(\S+)`).FindAllStringSubmatch(local.run(t, "go", "version", "-m", dir+"/bin/weir"), -1)
	if len(modules) == 0 {
		t.Error("the binary lists no modules")
	}
	for _, m := range modules {
		if !strings.Contains(licenses, "===== "+m[1]+"@"+m[2]+"/") {
			t.Errorf("no licence for %s", m[1])
		}
	}
}

func TestReproducible(t *testing.T) {
	needsSandbox(t)
	first, again := read(t, artifact(t, "SHA256SUMS")), newDir(t)
	check(t, buildDist(again, "077"))
	if second := read(t, again+"/SHA256SUMS"); second != first {
		t.Errorf("first build:\n%ssecond build:\n%s", first, second)
	}
	local.sh(t, `cd "$1"; sha256sum --check SHA256SUMS; test "$(ls | grep -v SHA256SUMS | wc -l)" = "$(wc -l < SHA256SUMS)"`, again)
}

func TestCloneAndMakeInstall(t *testing.T) {
	needsSandbox(t)
	clone, stage := newDir(t), newDir(t)
	local.run(t, "git", "clone", "-q", "--depth=1", "file://"+source(t, ""), clone)
	version := local.run(t, clone+"/packaging/version")
	runMake := func(target string) {
		local.run(t, "make", "-C", clone, target, "DESTDIR="+stage, "PREFIX=/opt/my weir")
	}
	runMake("install")
	prefix := stage + "/opt/my weir"
	wantText(t, serveFrom(t, prefix+"/bin").run(t, "weir", "version"), version)
	wantText(t, read(t, prefix+"/lib/systemd/system/weir.service"), `ExecStart="/opt/my weir/bin/weir" server`)
	checkShellSupport(t, prefix+"/share")

	mine := prefix + "/share/weir/config/mine.properties"
	write(t, mine, "node.id=7\n")
	runMake("uninstall")
	if left := local.run(t, "find", stage, "-type", "f"); left != mine {
		t.Errorf("after uninstall:\n%s\nwant only %s", left, mine)
	}
}

func TestVersionsSort(t *testing.T) {
	needsSandbox(t)
	repo := newDir(t)
	write(t, repo+"/packaging/version", read(t, source(t, "packaging/version")))
	const prelude = `cd "$1"; commit() { GIT_COMMITTER_DATE="$1" git -c user.name=test -c user.email= commit -qam test --allow-empty; }; `
	write(t, repo+"/cmd/weir/version.go", `const weirRelease = "0.5.0"`+"\n")
	previous := "0.1.0.20310102030405.gc8268af" // the form of all releases before 0.5.0
	for _, step := range [][2]string{
		{"true", `0\.5\.0`},
		{"git init -q; git add .; commit 2030-01-02T03:04:05+0100", `0\.5\.0\.20300102020405\.g[0-9a-f]{7}`},
		{"echo >> packaging/version", `0\.5\.0\.20300102020405\.g[0-9a-f]{7}\.dirty`},
		{"commit 2030-01-02T02:04:06Z; git tag v0.5.0", `0\.5\.0\.20300102020406\.g[0-9a-f]{7}`},
		{"sed -i s/5/10/ cmd/weir/version.go; commit 2030-02-01T00:00:00Z", `0\.10\.0\.20300201000000\.g[0-9a-f]{7}`},
	} {
		version := local.sh(t, prelude+step[0]+"; sh packaging/version", repo)
		if !regexp.MustCompile("^" + step[1] + "$").MatchString(version) {
			t.Errorf("after %s: version %s, want %s", step[0], version, step[1])
		}
		local.run(t, "dpkg", "--compare-versions", previous+"-1", "lt", version+"-1")
		if order := local.run(t, "rpm", "--eval", "%{lua:print(rpm.vercmp('"+previous+"', '"+version+"'))}"); order != "-1" {
			t.Errorf("rpm compares %s with %s as %s", previous, version, order)
		}
		previous = version
	}
}

// The deb runs under systemd itself, in test/root/deploy.
func TestRPM(t *testing.T) {
	needsSandbox(t)
	// The machine's rpm database is empty, hence --nodeps.
	const (
		install = "rpm -i --nodeps /weir.rpm"
		upgrade = "rpm --reinstall --nodeps /weir.rpm"
		purge   = "rpm -e weir"
	)
	root := overlayRoot(t)
	admin := host{"env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "chroot", root}
	local.run(t, "cp", artifact(t, "*.rpm"), root+"/weir.rpm")
	_, command, found := strings.Cut(admin.sh(t, install), "sudo -u weir ")
	if !found {
		t.Fatal("the installation does not say how to format")
	}
	out := admin.sh(t, "systemd-analyze verify /usr/lib/systemd/system/weir.service 2>&1 | grep weir || true")
	if out != "" {
		t.Error(out)
	}
	if strings.Contains(read(t, root+"/etc/weir/server.properties"), "replication.factor") {
		t.Error("the default file fixes a replication factor, which would stay when brokers join")
	}
	service := append(admin, "setpriv", "--reuid=weir", "--regid=weir", "--clear-groups", "--no-new-privs")
	command, _, _ = strings.Cut(command, "\n")
	service.sh(t, command)
	runService(t, root, service, func() { admin.produceAndConsume(t, loopback) })

	config := root + "/etc/weir/server.properties"
	edited := read(t, config) + "num.partitions=2\n"
	write(t, config, edited)
	admin.sh(t, upgrade+"; "+purge+"; test ! -e /usr/bin/weir; test ! -e /usr/share/weir; "+install)
	if got := read(t, config); got != edited {
		t.Errorf("the edited configuration became:\n%s", got)
	}
	runService(t, root, service, func() { admin.consume(t, loopback) })
}

// overlayRoot returns a view of this machine whose changes go to memory.
func overlayRoot(t *testing.T) string {
	t.Helper()
	dir := newDir(t)
	local.sh(t, `cd "$1"; mkdir upper work root
		mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
		mount -t tmpfs tmpfs root/run`, dir)
	mountSystem(t, dir+"/root")
	return dir + "/root"
}

// runService plays systemd's part: it starts the unit's command, and calls use between READY=1 and STOPPING=1.
func runService(t *testing.T, root string, service host, use func()) {
	t.Helper()
	path := filepath.Join(root, "run/notify")
	socket, err := net.ListenPacket("unixgram", path)
	check(t, err)
	check(t, os.Chmod(path, 0o777))
	await := func(want string) {
		check(t, socket.SetReadDeadline(time.Now().Add(2*testnode.Patience)))
		for buffer, got := make([]byte, 4096), ""; !strings.Contains(got, want); {
			n, _, err := socket.ReadFrom(buffer)
			check(t, err)
			got = string(buffer[:n])
		}
	}
	command := regexp.MustCompile(`(?m)^ExecStart=(.*)$`).FindStringSubmatch(read(t, root+"/usr/lib/systemd/system/weir.service"))[1]
	stop := service.start(t, append([]string{"env", "NOTIFY_SOCKET=/run/notify"}, strings.Fields(command)...)...)
	await("READY=1")
	if open := local.sh(t, "ss -Hltn | awk '{print $4}' | sort | xargs"); open != "127.0.0.1:9092 127.0.0.1:9093" {
		t.Errorf("listening on %s", open)
	}
	use()
	stop()
	await("STOPPING=1")
	check(t, socket.Close())
	check(t, os.Remove(path))
}
