package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// The user is that of Apache Kafka's image, so that its volumes stay writable.
const (
	imageUID = 1000
	passwd   = "root:x:0:0:root:/:/bin/sh\nappuser:x:1000:1000::/var/lib/kafka:/bin/sh\n"
	group    = "root:x:0:\nappuser:x:1000:\n"
)

const launchScript = "#!/bin/sh\nexec /usr/bin/weir server --from-env\n"

const rootsNotice = `/etc/ssl/certs/ca-certificates.crt holds root certificates from Mozilla's NSS trust store, by way of
golang.org/x/crypto/x509roots. They are subject to the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/
`

// writeImage writes one platform's image in the format of `docker save`.
func (r *release) writeImage(t target, weir program) (v1.Image, error) {
	files, err := r.imageFiles(t, weir)
	if err != nil {
		return nil, err
	}
	var archive bytes.Buffer
	if err := files.writeTar(&archive, r.time); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	if base, err = mutate.ConfigFile(base, r.imageConfig(t)); err != nil {
		return nil, err
	}
	image, err := mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: r.time}}})
	if err != nil {
		return nil, err
	}
	tag, err := name.NewTag("weir:" + r.version)
	if err != nil {
		return nil, err
	}
	return image, r.write("weir-"+r.version+"-"+t.String()+".image.tar", func(w io.Writer) error { return tarball.Write(tag, image, w) })
}

// imageConfig has no entry point, so that a compose file's command can name any tool.
func (r *release) imageConfig(t target) *v1.ConfigFile {
	return &v1.ConfigFile{
		OS:           t.os,
		Architecture: t.arch,
		Created:      v1.Time{Time: r.time},
		RootFS:       v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User:         "1000:1000", // numeric, as Kubernetes needs for runAsNonRoot
			Cmd:          []string{"/usr/bin/weir", "server", "--from-env"},
			Env:          []string{"PATH=/usr/bin:/bin:/opt/kafka/bin"},
			WorkingDir:   "/",
			ExposedPorts: map[string]struct{}{"9092/tcp": {}},
			Volumes:      map[string]struct{}{"/var/lib/kafka/data": {}},
			Labels: map[string]string{
				"org.opencontainers.image.title":       "Weir",
				"org.opencontainers.image.description": summary,
				"org.opencontainers.image.version":     r.version,
				"org.opencontainers.image.licenses":    "Apache-2.0",
			},
		},
	}
}

// imageFiles returns the whole file system: there is no base image.
func (r *release) imageFiles(t target, weir program) (tree, error) {
	shell, err := r.compile(t, filepath.Join(r.root, "packaging"), "./shell")
	if err != nil {
		return nil, err
	}
	files, err := r.commonImageFiles(weir, shell)
	if err != nil {
		return nil, err
	}
	files["usr/bin/sh"] = executable(shell.binary)
	files["bin"] = symlink("usr/bin")
	files["usr/sbin"] = directory(0o755, 0)
	files["etc/passwd"] = file([]byte(passwd))
	files["etc/group"] = file([]byte(group))
	return files, r.addShellCommands(files)
}

// commonImageFiles returns what both the small image and the Dockerfile's image hold.
func (r *release) commonImageFiles(weir, shell program) (tree, error) {
	files := tree{
		"usr/bin/weir":                      executable(weir.binary),
		"etc/ssl/certs/ca-certificates.crt": file(rootCertificates()),
		"etc/kafka/docker/run":              executable([]byte(launchScript)),
		"opt/bitnami/kafka/bin":             symlink("../../kafka/bin"),
		"tmp":                               directory(0o1777, 0),
		"usr/share/weir/SHELL-LICENSES":     file(shell.licenses),
		"usr/share/weir/CA-ROOTS-NOTICE":    file([]byte(rootsNotice)),
	}
	// A new volume takes the owner of its mount point. Group 0 may write too, for platforms that assign an arbitrary user.
	for _, dir := range []string{
		"var/lib/kafka", "var/lib/kafka/data", "tmp/kafka-logs", "tmp/kraft-combined-logs",
		"opt/kafka", "etc/kafka/secrets", "mnt/shared/config",
		"var/lib/zookeeper", "var/lib/zookeeper/data", "var/lib/zookeeper/log", "data", "kafka", "bitnami", "bitnami/kafka", "bitnami/zookeeper",
	} {
		files[dir] = directory(0o775, imageUID)
	}
	err := errors.Join(r.addTools(files), r.addConfluentScripts(files), r.addLicenses(files, "usr/share/weir", weir))
	return files, err
}

// addShellCommands links the names of the shell's commands.
func (r *release) addShellCommands(files tree) error {
	host := target{runtime.GOOS, runtime.GOARCH}
	names, err := output(filepath.Join(r.root, "packaging"), host.env(), "go", "run", "-buildvcs=false", "./shell", "--list")
	if err != nil {
		return err
	}
	for name := range strings.FieldsSeq(names) {
		if name != "sh" {
			files["usr/bin/"+name] = symlink("sh")
		}
	}
	return nil
}

// addTools links the names of Kafka's tools where Apache's and Confluent's images have them.
func (r *release) addTools(files tree) error {
	links := filepath.Join(r.work, "tools")
	if _, err := output(r.work, nil, r.hostBinary, "install-tools", links); err != nil {
		return err
	}
	tools, err := os.ReadDir(links)
	for _, tool := range tools {
		files["opt/kafka/bin/"+tool.Name()] = symlink("/usr/bin/weir")
		files["usr/bin/"+tool.Name()] = symlink("weir")
	}
	return err
}

// addConfluentScripts adds the files that Testcontainers and compose files expect in Confluent's image. They write to some of them.
func (r *release) addConfluentScripts(files tree) error {
	const dir = "etc/confluent/docker"
	writable := func(mode int64, data []byte) entry {
		e := file(data)
		e.mode, e.owner = mode, imageUID
		return e
	}
	files[dir] = directory(0o775, imageUID)
	files[dir+"/launch"] = writable(0o775, []byte(launchScript))
	for name, source := range map[string]string{"run": "run", "bash-config": "bash-config", "configure": "prepare", "ensure": "prepare"} {
		script, err := os.ReadFile(filepath.Join(r.root, "packaging", "confluent", source))
		if err != nil {
			return err
		}
		files[dir+"/"+name] = writable(0o775, script)
	}
	// Python's module writes this file in the working directory. That stays /, because relative paths in settings depend on it.
	files["zookeeper.properties"] = writable(0o664, nil)
	return nil
}

// rootCertificates leaves out the roots that are trusted only under conditions, which PEM cannot express.
func rootCertificates() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

// writeImageIndex writes an OCI layout with one multi-platform image, for copying to a registry.
func (r *release) writeImageIndex(images []v1.Image) error {
	var index v1.ImageIndex = empty.Index
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	dir := filepath.Join(r.work, "oci")
	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	reference := layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": "weir:" + r.version})
	if err := path.AppendIndex(index, reference); err != nil {
		return err
	}
	files := tree{}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = file(data)
		return err
	})
	if err != nil {
		return err
	}
	return r.write("weir-"+r.version+".oci.tar", func(w io.Writer) error { return files.writeTar(w, r.time) })
}
