package oauth

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// addGroups completes the identity of a valid token. Its holder is told why the groups are refused.
func (c claims) addGroups(id Identity, claim string) (Identity, error) {
	if claim == "" {
		return id, nil
	}
	names, err := c.readGroups(claim)
	if err != nil {
		return Identity{}, refuseGroups(id, claim, err)
	}
	if names == nil {
		id.Groups = principal.UnknownGroups()
		return id, nil
	}
	if id.Groups, err = principal.NewGroups(names); err != nil {
		return Identity{}, refuseGroups(id, claim, err)
	}
	return id, nil
}

func refuseGroups(id Identity, claim string, err error) error {
	cause := fmt.Sprintf("cannot take the groups from claim %s: %v", claim, err)
	message, err := json.Marshal(map[string]string{"status": "invalid_token", "error_description": cause})
	if err != nil {
		return err
	}
	reason := fmt.Sprintf("user %.100q: %s", id.Subject, cause)
	return &sasl.Refusal{Message: string(message), Reason: reason}
}

// readGroups takes the claim of that name, or else follows the name's dots into nested objects.
// It returns nil only for a missing claim, which may have been empty or too long, or may have another name.
func (c claims) readGroups(name string) ([]string, error) {
	// Entra sends one of these instead of a long list.
	elsewhere, _ := c["_claim_names"].(map[string]any)
	marker := c["hasgroups"]
	hasGroups := marker != nil && !strings.EqualFold(fmt.Sprint(marker), "false") // it is not always a boolean
	isOmitted := name == "groups" && hasGroups && c[name] == nil
	if elsewhere[name] != nil || isOmitted {
		return nil, errors.New("the identity provider has left them out of the token")
	}
	if c[name] != nil {
		names, err := c.list(name)
		return append([]string{}, names...), err
	}
	for end := strings.LastIndex(name, "."); end > 0; end = strings.LastIndex(name[:end], ".") {
		switch inner := c[name[:end]].(type) {
		case nil:
		case map[string]any:
			return claims(inner).readGroups(name[end+1:])
		default:
			return nil, fmt.Errorf("claim %s is not an object", name[:end])
		}
	}
	return nil, nil
}
