package deploy

import (
	"crypto/sha256"
	"fmt"
	"os"
	"testing"

	"weir/test/harness/guest"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// version sorts after that of every release. testdata/common.sh has it too.
const version = "999.0.0"

// files is the folder that a guest sees as /srv.
type files struct {
	dir        string
	repository string
}

func newFiles(t *testing.T) files {
	t.Helper()
	if os.Getenv("WEIR_GUEST") == "" {
		t.Skip("needs root and QEMU: make test-deploy")
	}
	repository, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	f := files{dir: t.TempDir(), repository: repository}
	f.add(t, "testdata/.")
	f.add(t, repository+"/packaging/compose/compose.yaml")
	return f
}

func (f files) add(t *testing.T, path string) {
	t.Helper()
	guest.RunOnHost(t, ".", `cp -a "$1" "$2"; chmod -R a+rX "$2"`, path, f.dir)
}

// addDist adds the folder dist, as make dist writes it.
func (f files) addDist(t *testing.T) {
	t.Helper()
	guest.RunOnHost(t, f.repository, `go -C packaging run . -out "$1/dist" -version "$2" -weir "$3" linux/amd64`,
		f.dir, version, testnode.Binary(t))
}

// addLastRelease adds released.deb, which that release's own packaging builds.
func (f files) addLastRelease(t *testing.T) {
	t.Helper()
	dir := guest.Cached(t, "deb-"+released.Last, func(dir string) {
		guest.RunOnHost(t, t.TempDir(), `git clone -q --shared --no-checkout "$1" .
			git checkout -q "$2"
			make dist TARGETS=linux/amd64
			cp dist/*.deb "$3/released.deb"`, f.repository, released.Last, dir)
	})
	f.add(t, dir+"/released.deb")
}

// addTestcontainers adds the folder python, with packages for the guest's Python.
func (f files) addTestcontainers(t *testing.T) {
	t.Helper()
	const install = `python3 -m pip install --target python --no-compile --python-version 3.13 --only-binary :all: \
		testcontainers==4.15.0 packaging`
	name := fmt.Sprintf("python-%.6x", sha256.Sum256([]byte(install)))
	dir := guest.Cached(t, name, func(dir string) { guest.RunOnHost(t, dir, install) })
	f.add(t, dir+"/python")
}

// addBuildInputs adds the folder source, and the Dockerfile's bases as essential.tar and go.tar.
func (f files) addBuildInputs(t *testing.T) {
	t.Helper()
	f.add(t, guest.Disk(t)+"/essential.tar")
	guest.RunOnHost(t, f.repository, `mkdir "$1/source"; git ls-files -z | xargs -0 cp --parents -t "$1/source"`, f.dir)
	guest.RunOnHost(t, t.TempDir(), `bash "$1/go-image.sh" "$1/source" "$1/essential.tar" "$1/go.tar"`, f.dir)
}
