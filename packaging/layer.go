package main

import (
	"io"
	"path/filepath"
	"runtime"
)

// writeLayer writes the files that the Dockerfile adds to its base image, for this machine's architecture.
// It needs neither git nor an earlier build.
func (r *release) writeLayer() error {
	t := target{"linux", runtime.GOARCH}
	weir, err := r.compile(t, r.root, "./cmd/weir")
	if err != nil {
		return err
	}
	shell, err := r.compile(t, filepath.Join(r.root, "packaging"), "./shell")
	if err != nil {
		return err
	}
	r.hostBinary = weir.path
	files, err := r.commonImageFiles(weir, shell)
	if err != nil {
		return err
	}
	// Health checks use these two, which the base lacks. An nc that the user installs comes earlier in PATH.
	files["usr/bin/cub"] = executable(shell.binary)
	files["opt/kafka/bin/nc"] = symlink("/usr/bin/cub")
	return r.write("layer.tar", func(w io.Writer) error { return files.writeTar(w, r.time) })
}
