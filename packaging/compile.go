package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

type target struct {
	os   string
	arch string
}

func (t target) String() string { return t.os + "-" + t.arch }

func parseTargets(platforms []string) ([]target, error) {
	if len(platforms) == 0 {
		return nil, errors.New("no target: name at least one, such as linux/amd64")
	}
	var targets []target
	for _, p := range slices.Compact(slices.Sorted(slices.Values(platforms))) {
		system, arch, _ := strings.Cut(p, "/")
		if system != "linux" && system != "darwin" || arch != "amd64" && arch != "arm64" {
			return nil, fmt.Errorf("target %q: use linux/amd64, linux/arm64, darwin/amd64 or darwin/arm64", p)
		}
		targets = append(targets, target{system, arch})
	}
	return targets, nil
}

// env overrides the caller's Go settings that would change the binary.
func (t target) env() []string {
	return []string{"GOOS=" + t.os, "GOARCH=" + t.arch, "GOAMD64=v1", "GOARM64=v8.0", "CGO_ENABLED=0", "GOFLAGS=-trimpath -gcflags=all=-dwarf=false", "GOWORK=off"}
}

// program is a compiled binary and the licences of the code in it.
type program struct {
	path     string
	binary   []byte
	licenses []byte
}

func (r *release) compile(t target, module, pkg string) (program, error) {
	path := filepath.Join(r.work, filepath.Base(pkg)+"-"+t.String())
	ldflags := "-ldflags=-s -w -X main.version=" + r.version
	if _, err := output(module, t.env(), "go", "build", "-buildvcs=false", ldflags, "-o", path, pkg); err != nil {
		return program{}, err
	}
	binary, err := os.ReadFile(path)
	if err != nil {
		return program{}, err
	}
	licenses, err := collectLicenses(t, module, pkg)
	return program{path, binary, licenses}, err
}
