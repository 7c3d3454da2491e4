package container

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weir/internal/base/vfs/errfs"
	"weir/internal/config"
)

func TestBitnamiVariableMustAgreeWithTheFile(t *testing.T) {
	for text, isRefused := range map[string]bool{
		"process.roles=broker":     true,
		"log.retention.hours=-1":   true,
		"log.retention.minutes=1":  true,
		"log.retention.hours=1":    false,
		"log.retention.bytes=1000": false,
	} {
		in := config.Input{Name: "file", Text: []byte(text), Environ: []string{"KAFKA_CFG_LOG_RETENTION_HOURS=1"}}
		err := CheckBitnami(in)
		if strings.HasPrefix(fmt.Sprint(err), "KAFKA_CFG_LOG_RETENTION_HOURS") != isRefused {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestBlankBitnamiVariableDoesNotClearAnotherSetting(t *testing.T) {
	const blank, file = "KAFKA_CFG_AUTHORIZER_CLASS_NAME=", "authorizer.class.name=A"
	for _, c := range []struct {
		text, variables string
		isRefused       bool
	}{
		{file, blank, true},
		{file, blank + " |KAFKA_CFG_NUM_PARTITIONS=2", true},
		{"", "KAFKA_CFG_LOG_RETENTION_MS=|KAFKA_LOG_RETENTION_HOURS=-1", true},
		{"process.roles=broker", "KAFKA_CFG_LOG_CLEANUP_POLICY=", true},
		{"", "KAFKA_CFG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=", false},
		{file, blank + "|KAFKA_AUTHORIZER_CLASS_NAME=A", false},
	} {
		err := CheckBitnami(config.Input{Name: "file", Text: []byte(c.text), Environ: strings.Split(c.variables, "|")})
		name, _, _ := strings.Cut(c.variables, "=")
		if (err != nil) != c.isRefused || c.isRefused && !strings.HasPrefix(err.Error(), name) {
			t.Errorf("%+v: %v", c, err)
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
	_, err := v.KafkaDir(config.ImageLogDir)
	if !strings.Contains(fmt.Sprint(err), "chown -R 1001:7 ") {
		t.Error(err)
	}
}
