package records

// EncodeError reports a value that a record cannot hold.
type EncodeError struct{ Reason string }

func (e *EncodeError) Error() string { return "cannot encode record: " + e.Reason }

// TryEncode calls encode and returns the *EncodeError with which an AppendTo inside it panicked, if any. Records that derive from a
// request must be encoded this way before they are applied. Other panics pass through.
func TryEncode(encode func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case *EncodeError:
			err = p
		default:
			panic(p)
		}
	}()
	encode()
	return nil
}
