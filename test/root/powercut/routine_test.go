package powercut

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
	"weir/test/harness/testnode"
)

// expectDoubt checks whether the doctor reports that the first node may have lost records. That must not fail it.
func (r *rig) expectDoubt(want bool) {
	r.Helper()
	r.write("t", "next") // the leader has taken over
	out := testnode.Weir(r, "", "doctor", "-b", r.cluster.Nodes[0].Addr)
	if strings.Contains(out.Stdout, "may be lost") != want || out.Code != 0 {
		r.Fatalf("want a doubt: %t, got %+v", want, out)
	}
}

func (r *rig) runProgram(program string, args ...string) {
	r.Helper()
	if out, err := exec.CommandContext(r.newContext(), program, args...).CombinedOutput(); err != nil {
		r.Fatalf("%s %q: %v: %s", program, args, err, out)
	}
}

func TestAddedDiskIsNoLoss(t *testing.T) {
	r := newRig(t, 1)
	n := r.cluster.Nodes[0]
	r.start()
	r.create(nil, "t")
	r.write("t", "first")
	meta, err := checkpoint.ReadMetaProperties(vfs.OS(), filepath.Join(n.LogDirs[0], checkpoint.MetaFile))
	r.check(err)
	formatAndStart := func() {
		r.runProgram(testnode.Binary(t), "storage", "format", "-c", n.Properties(), "-t", meta.ClusterID,
			"--ignore-formatted")
		r.start()
	}
	addDisk := func(name string) {
		n.SetProp(t, "log.dirs", n.Prop("log.dirs")+","+filepath.Join(n.Dir, name))
		formatAndStart()
		r.expectDoubt(false)
	}
	n.Stop(t)
	addDisk("second")
	n.Kill(t)
	addDisk("third")

	n.Stop(t)
	r.check(os.RemoveAll(filepath.Join(n.Dir, "third")))
	formatAndStart()
	r.expectDoubt(true)
	n.Stop(t)
	r.start()
	r.expectDoubt(true) // the restart has not ended the report
}

func TestKillOnOverlayIsNoLoss(t *testing.T) {
	for _, option := range []string{"rw", "volatile"} {
		t.Run(option, func(t *testing.T) {
			r := newRig(t, 1)
			n, volume, merged := r.cluster.Nodes[0], r.volumes[0], testnode.TempDir(t)
			lower, upper, work := testnode.TempDir(t), volume.Path+"/upper", volume.Path+"/work"
			r.runProgram("cp", "-a", n.LogDirs[0], lower+"/data")
			r.check(errors.Join(os.Mkdir(upper, 0o755), os.Mkdir(work, 0o755)))
			options := fmt.Sprintf("%s,lowerdir=%s,upperdir=%s,workdir=%s", option, lower, upper, work)
			r.runProgram("mount", "-t", "overlay", "overlay", "-o", options, merged)
			defer r.runProgram("umount", "--lazy", merged)
			n.SetProp(t, "log.dirs", merged+"/data")
			r.start()
			r.create(nil, "t")
			r.write("t", "first")
			n.Kill(t)
			r.start()
			r.expectDoubt(false)

			r.writeBack()
			r.write("t", "lost")
			n.Kill(t)
			volume.LosePower(t)
			r.runProgram("umount", merged)
			volume.Remount(t)
			r.check(os.RemoveAll(work + "/work")) // a volatile overlay forbids another mount
			r.runProgram("mount", "-t", "overlay", "overlay", "-o", options, merged)
			r.start()
			r.expectDoubt(true)
			n.Stop(t)
		})
	}
}
