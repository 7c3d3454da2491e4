package apply

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/manifest"
)

// Sandbox is a temporary cluster, which lacks some things that production has.
type Sandbox struct {
	Nodes    int
	IsTiered bool
}

// Load reads files like the function Load, and fits them to the sandbox.
func (s Sandbox) Load(paths []string, stdin io.Reader) (*manifest.Spec, error) {
	spec, err := loadFiles(paths, stdin)
	if err != nil {
		return nil, err
	}
	// The brokers create the internal topics when they need them.
	maps.DeleteFunc(spec.Topics, func(name string, _ manifest.Topic) bool { return admin.InternalContent(name) != "" })
	for name, t := range spec.Topics {
		t.Replicas = min(t.Replicas, int16(s.Nodes))
		if !s.IsTiered {
			delete(t.Config, config.TieredKey)
		}
		spec.Topics[name] = t
	}
	for _, name := range slices.Sorted(maps.Keys(spec.Users)) {
		u := spec.Users[name]
		password, declaredErr := readPassword(u)
		err := declaredErr
		if err != nil {
			password, err = readPassword(manifest.User{Name: name})
		}
		if err != nil {
			// That is no secret, but clients of a sandbox have all rights without a login anyway.
			password = name
			const format = "%s: the password of user %q is its name, unless you set %s: %v"
			spec.Warnings = append(spec.Warnings, fmt.Sprintf(format, u.At, name, u.DefaultVariable(), declaredErr))
		}
		u.Password = manifest.Secret(password)
		spec.Users[name] = u
	}
	return spec, nil
}
