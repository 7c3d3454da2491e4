package jsonschema

import (
	"encoding/hex"
	"fmt"
	"path"
	"strings"
)

// unsafeInURI holds the printable characters that a part of a URI must escape.
const unsafeInURI = " \"#%<>[\\]^`{|}"

// splitTarget returns the two parts of a URI, the fragment without escapes. A stray percent sign stands for itself.
func splitTarget(target string) (file, fragment string) {
	file, fragment, _ = strings.Cut(target, "#")
	parts := strings.Split(fragment, "%")
	for i := 1; i < len(parts); i++ {
		part := parts[i]
		if code, err := hex.DecodeString(part[:min(2, len(part))]); err == nil && len(code) == 1 {
			parts[i] = string(code) + part[2:]
		} else {
			parts[i] = "%" + part
		}
	}
	return file, strings.Join(parts, "")
}

func escapeFragment(fragment string) string {
	var out []byte
	for _, c := range []byte(fragment) {
		if c < ' ' || c > '~' || strings.IndexByte(unsafeInURI, c) >= 0 {
			out = fmt.Appendf(out, "%%%02X", c)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// joinURL resolves a reference's relative name against an absolute URL. Otherwise it returns the name.
func joinURL(base, name string) string {
	const maxBaseBytes = 2048 // it is copied for each reference
	scheme, rest, absolute := strings.Cut(base, "://")
	if !absolute || len(base) > maxBaseBytes || strings.Contains(name, ":") {
		return name
	}
	host, file, _ := strings.Cut(rest, "/")
	if !path.IsAbs(name) {
		name = path.Join("/", path.Dir(file), name)
	}
	return scheme + "://" + host + name
}
