package sasl

import (
	"crypto/hmac"
	"crypto/sha512"
)

// TokenHMAC returns the secret of a delegation token. In base64 it is the password of a SCRAM login.
func TokenHMAC(secretKey, tokenID string) []byte {
	mac := hmac.New(sha512.New, []byte(secretKey))
	mac.Write([]byte(tokenID))
	return mac.Sum(nil)
}
