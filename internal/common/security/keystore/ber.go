package keystore

import (
	"bytes"
	"encoding/asn1"
	"sync"

	ber "github.com/go-asn1-ber/asn1-ber"
)

// limitNesting lowers the library's limit of 1,000 levels, each of which copies its content. PKCS12 has about ten.
var limitNesting = sync.OnceFunc(func() { ber.MaxNestingDepth = 24 })

// toDER rewrites one BER value, as Bouncy Castle and NSS write PKCS12, with definite lengths and undivided octet strings.
// Rest is the number of bytes after it.
func toDER(data []byte) (der []byte, rest int, err error) {
	limitNesting()
	r := bytes.NewReader(data)
	p, err := ber.ReadPacket(r)
	if err != nil {
		return nil, 0, err
	}
	return joinStrings(p).Bytes(), r.Len(), nil
}

func joinStrings(p *ber.Packet) *ber.Packet {
	if p.TagType == ber.TypePrimitive {
		return p
	}
	divided := p.ClassType == ber.ClassUniversal && p.Tag == ber.TagOctetString
	p.Data.Reset()
	for _, child := range p.Children {
		if child = joinStrings(child); divided {
			p.Data.Write(child.Data.Bytes())
		} else {
			p.Data.Write(child.Bytes())
		}
	}
	if divided {
		p.TagType = ber.TypePrimitive
	}
	return p
}

func unmarshalBER(data []byte, value any) error {
	der, _, err := toDER(data)
	if err == nil {
		_, err = asn1.Unmarshal(der, value)
	}
	return err
}
