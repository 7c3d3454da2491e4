package oauth

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// maxSeconds is the end of the year 9999. Later times are cut to it, so that no arithmetic overflows.
const maxSeconds = 253402300799

// claims is a JSON object of a token. A null claim counts as absent.
type claims map[string]any

func parseClaims(document []byte) (claims, error) {
	var c claims
	if json.Unmarshal(document, &c) != nil || c == nil { // the error would quote the token
		return nil, errors.New("a part of it is not a JSON object")
	}
	return c, nil
}

func decodeClaims(part string) (claims, error) {
	document, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(part, "="))
	if err != nil {
		return nil, errors.New("a part of it is not base64url")
	}
	return parseClaims(document)
}

// time returns the zero time for an absent claim.
func (c claims) time(name string) (time.Time, error) {
	switch seconds := c[name].(type) {
	case nil:
		return time.Time{}, nil
	case float64:
		return time.UnixMilli(int64(min(max(seconds, 0), maxSeconds) * 1000)).UTC(), nil
	}
	return time.Time{}, fmt.Errorf("claim %s is not a number", name)
}

// list returns a claim that is a string or an array of strings.
func (c claims) list(name string) ([]string, error) {
	if c[name] == nil {
		return nil, nil
	}
	values, isArray := c[name].([]any)
	if !isArray {
		values = []any{c[name]}
	}
	items := make([]string, len(values))
	for i, value := range values {
		text, ok := value.(string)
		if !ok {
			return nil, fmt.Errorf("claim %s is neither a string nor an array of strings", name)
		}
		items[i] = text
	}
	return items, nil
}

// identity returns the subject and the expiry, if the token has both and has not expired.
func (c claims) identity(subjectClaim string, now time.Time, skew time.Duration) (Identity, error) {
	subject, _ := c[subjectClaim].(string)
	if strings.TrimSpace(subject) == "" {
		return Identity{}, fmt.Errorf("claim %s is missing, empty or not a string", subjectClaim)
	}
	expires, err := c.time("exp")
	switch {
	case err != nil:
		return Identity{}, err
	case expires.IsZero():
		return Identity{}, errors.New("claim exp is missing")
	case !now.Before(expires.Add(skew)):
		return Identity{}, fmt.Errorf("it expired at %s", expires.Format(time.RFC3339))
	case !now.Before(expires): // accepted only because of the skew: the session must not begin expired
		expires = expires.Add(skew)
	}
	return Identity{Subject: subject, Expires: expires}, nil
}

// checkBegun fails if the named claim is later than latest.
func (c claims) checkBegun(name string, latest time.Time) error {
	begin, err := c.time(name)
	if err == nil && begin.After(latest) {
		return fmt.Errorf("claim %s is in the future: %s", name, begin.Format(time.RFC3339))
	}
	return err
}
