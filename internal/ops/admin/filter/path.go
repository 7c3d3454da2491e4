package filter

import "bytes"

// step is one part of a path.
type step struct {
	name  []byte // as a JSON string in the decoder's form; nil for an index
	index int
}

// walk visits what the path finds in the value at the start of doc, and returns what follows that value. It reads each byte
// once. doc is the decoder's JSON: valid, and without spaces.
func walk(doc []byte, path []step, visit func(value []byte)) (rest []byte) {
	switch {
	case doc[0] == '[' && (len(path) > 0 || doc[1] != ']'):
		rest = doc[1:]
		for i := 0; rest[0] != ']'; i++ {
			switch rest = bytes.TrimPrefix(rest, []byte(",")); {
			case len(path) == 0 || path[0].name != nil:
				rest = walk(rest, path, visit)
			case path[0].index == i:
				rest = walk(rest, path[1:], visit)
			default:
				rest = rest[valueLength(rest):]
			}
		}
		return rest[1:]
	case doc[0] == '{' && len(path) > 0:
		for rest = doc[1:]; rest[0] != '}'; {
			rest = bytes.TrimPrefix(rest, []byte(","))
			name := rest[:valueLength(rest)]
			if rest = rest[len(name)+1:]; bytes.Equal(name, path[0].name) {
				rest = walk(rest, path[1:], visit)
			} else {
				rest = rest[valueLength(rest):]
			}
		}
		return rest[1:]
	}
	length := valueLength(doc)
	if len(path) == 0 {
		visit(doc[:length])
	}
	return doc[length:]
}

func valueLength(doc []byte) int {
	depth := 0
	for i := 0; i < len(doc); i++ {
		switch doc[i] {
		case '"':
			for i++; doc[i] != '"'; i++ {
				if doc[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth < 0 {
				return i
			}
		case ',', ':':
			if depth == 0 {
				return i
			}
		}
	}
	return len(doc)
}
