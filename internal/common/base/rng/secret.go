package rng

import crand "crypto/rand"

// Secret returns 128 bits from the operating system, as the key of a hash function. No seed reproduces them, so nothing that a
// test can observe may depend on their value.
func Secret() (secret [16]byte) {
	crand.Read(secret[:]) // it never fails
	return secret
}
