package vfs

import "hash/crc32"

// A CRC is the remainder of a polynomial, so the CRC of two joined byte strings follows from theirs: multiply the
// first CRC by x once for each bit of the second string, and add the second CRC. In these polynomials, the highest bit
// stands for 1, the next for x, and so on.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// byteShifts[i] is the factor that moves a CRC past 2^i bytes.
var byteShifts = computeByteShifts()

func computeByteShifts() (shifts [63]uint32) {
	const xToThe8 = 1 << (31 - 8)
	shifts[0] = xToThe8
	for i := 1; i < len(shifts); i++ {
		shifts[i] = multiplyPolynomials(shifts[i-1], shifts[i-1])
	}
	return shifts
}

// joinCRCs returns the CRC-32C of two byte strings in a row, without reading them.
func joinCRCs(first, second uint32, secondLen int64) uint32 {
	for i := 0; secondLen>>i != 0; i++ {
		if secondLen>>i&1 == 1 {
			first = multiplyPolynomials(first, byteShifts[i])
		}
	}
	return first ^ second
}

// multiplyPolynomials returns the remainder of a product. It has no branches, which would be mispredicted.
func multiplyPolynomials(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b * (a >> 31)
		b = b>>1 ^ crc32.Castagnoli*(b&1) // times x
	}
	return product
}
