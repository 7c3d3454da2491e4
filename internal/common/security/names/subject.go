// Package names turns the subject of a certificate, or a Kerberos principal, into a user name by Kafka's rules.
// ACLs hold these names, so they must equal Java's to the byte.
//
//	subject.go      a subject as Java prints it
//	directory.go    a subject as name constraints compare it
//	certificate.go  ssl.principal.mapping.rules
//	kerberos.go     sasl.kerberos.principal.to.local.rules
//	rules.go        the steps that both kinds of rules compile to
//	regex.go        the part of Java's regular expressions that Go can run
package names

import (
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is one component of a name. The suffix makes encoding/asn1 read a SET.
type attributeSET []attribute

// keywords are the attribute types that RFC 2253 names.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// Subject returns a DER name, such as x509.Certificate.RawSubject, as Java's X500Principal.getName prints it.
// pkix.Name.String differs: it reorders the components and escapes other characters.
func Subject(der []byte) (string, error) {
	components, err := parseComponents(der)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for i, component := range slices.Backward(components) {
		if i < len(components)-1 {
			out.WriteByte(',')
		}
		for j, a := range component {
			if j > 0 {
				out.WriteByte('+')
			}
			if err := a.write(&out); err != nil {
				return "", err
			}
		}
	}
	return out.String(), nil
}

func parseComponents(der []byte) (components []attributeSET, err error) {
	rest, err := asn1.Unmarshal(der, &components)
	if err != nil {
		return nil, fmt.Errorf("malformed subject: %w", err)
	}
	if len(rest) > 0 {
		return nil, errors.New("malformed subject: trailing data")
	}
	return components, nil
}

func (a attribute) write(out *strings.Builder) error {
	keyword, named := keywords[a.Type.String()]
	if !named {
		keyword = a.Type.String()
	}
	out.WriteString(keyword + "=")
	if !named || !isString(a.Value) {
		out.WriteString("#" + hex.EncodeToString(a.Value.FullBytes))
		return nil
	}
	// Java 17 reads every string type as UTF-8 and replaces what is not. That would give different subjects one name.
	if !utf8.Valid(a.Value.Bytes) {
		return fmt.Errorf("the subject's %s is not valid UTF-8", keyword)
	}
	writeEscaped(out, string(a.Value.Bytes))
	return nil
}

func isString(v asn1.RawValue) bool {
	tags := []int{
		asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString,
	}
	return v.Class == asn1.ClassUniversal && !v.IsCompound && slices.Contains(tags, v.Tag)
}

func writeEscaped(out *strings.Builder, value string) {
	const blanks = " \r"
	first, end := len(value)-len(strings.TrimLeft(value, blanks)), len(strings.TrimRight(value, blanks))
	for i, r := range value {
		switch {
		case r == 0:
			out.WriteString(`\00`)
			continue
		case i < first, i >= end, strings.ContainsRune(`,=+<>#;"\`, r):
			out.WriteByte('\\')
		}
		out.WriteRune(r)
	}
}
