package scram

import (
	"crypto/hmac"
	"crypto/subtle"
	"encoding/base64"
	"strings"
)

// verifyRepeatedNonce checks the final message of older librdkafka versions, such as the one in Debian 12's kcat, which sends
// the client's nonce twice. The library cannot: its transcript has one nonce for both messages, and this proof covers two different
// ones. The steps are the library's. The proof still covers the server's nonce, so the message cannot be replayed.
func (e *exchange) verifyRepeatedNonce(message string) (reply string, valid bool) {
	unproven := "c=" + base64.StdEncoding.EncodeToString([]byte(e.header)) + ",r=" + e.clientNonce + e.clientNonce + e.serverNonce
	encoded, repeated := strings.CutPrefix(message, unproven+",p=")
	if !repeated {
		return "", false
	}
	digest := e.hash()
	proof, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(proof) != digest.Size() {
		return "", false
	}
	sign := func(key []byte) []byte {
		mac := hmac.New(e.hash, key)
		mac.Write([]byte(e.clientFirst + "," + e.serverFirst + "," + unproven))
		return mac.Sum(nil)
	}
	stored := e.account.credential
	clientKey := make([]byte, len(proof))
	subtle.XORBytes(clientKey, proof, sign(stored.StoredKey))
	digest.Write(clientKey)
	if !hmac.Equal(digest.Sum(nil), stored.StoredKey) {
		return "", false
	}
	return "v=" + base64.StdEncoding.EncodeToString(sign(stored.ServerKey)), true
}
