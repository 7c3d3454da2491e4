package container

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weir/internal/base/vfs/errfs"
	"weir/internal/config"
)

func TestFileWithARoleLeavesBitnamiVariablesUnread(t *testing.T) {
	for text, want := range map[string]bool{"num.partitions=2": true, "process.roles=broker": false} {
		in := config.Input{Name: "file", Text: []byte(text), Environ: []string{"KAFKA_CFG_NODE_ID=7"}}
		if UsesBitnami(in) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestBitnamiFileIsRefusedUnlessItIsRead(t *testing.T) {
	const name = "/bitnami/kafka/config/server.properties"
	for _, c := range []struct {
		files, inUse string
		refused      bool
	}{
		{files: name, refused: true},
		{files: name, inUse: name},
		{files: "/bitnami/kafka/config/log4j.properties"},
	} {
		v, _ := newVolumes(t, "", c.files, "")
		if err := RefuseBitnamiFile(v.FS, c.inUse); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestBitnamiFileThatMayExistIsRefused(t *testing.T) {
	for cause, refused := range map[error]bool{syscall.EACCES: true, syscall.EIO: true, syscall.ENOTDIR: false} {
		v, _ := newVolumes(t, "", "", "")
		fsys := errfs.Wrap(v.FS, errfs.Rule{Op: errfs.Stat, Err: cause})
		if err := RefuseBitnamiFile(fsys, ""); (err != nil) != refused {
			t.Errorf("%v: got %v", cause, err)
		}
	}
}

func TestUnwritableVolumeNamesTheUser(t *testing.T) {
	v, _ := newVolumes(t, "/bitnami", "", "/bitnami")
	v.User = User{UID: 1001, GID: 7}
	_, err := v.KafkaDir(config.ImageLogDir, 1)
	if !strings.Contains(fmt.Sprint(err), "chown -R 1001:7 ") {
		t.Error(err)
	}
}
