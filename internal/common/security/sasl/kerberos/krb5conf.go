package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"

	"weir/internal/common/base/textfile"
)

// maxIncludes bounds the files of one configuration, which ends a cycle of includes.
const maxIncludes = 100

// profile collects what Weir needs from krb5.conf. gokrb5's parser ignores includes and refuses values that
// distributions ship, such as dns_canonicalize_hostname = fallback.
type profile struct {
	defaults map[string]string
	kdcs     map[string][]string
	domains  map[string]string
	files    int
}

func newProfile() *profile {
	return &profile{defaults: map[string]string{}, kdcs: map[string][]string{}, domains: map[string]string{}}
}

// loadConfig finds the Kerberos configuration where Java does.
func loadConfig(properties map[string]string) (*config.Config, error) {
	p := newProfile()
	path := properties["java.security.krb5.conf"]
	realm, kdcs := properties["java.security.krb5.realm"], properties["java.security.krb5.kdc"]
	if (realm == "") != (kdcs == "") {
		return nil, errors.New("KAFKA_OPTS: java.security.krb5.realm and java.security.krb5.kdc must be set together")
	}
	if path != "" || realm == "" {
		if err := p.readFile(cmp.Or(path, "/etc/krb5.conf")); err != nil {
			return nil, fmt.Errorf("cannot read the Kerberos configuration (-Djava.security.krb5.conf in KAFKA_OPTS): %w", err)
		}
	}
	if realm != "" {
		p.defaults["default_realm"], p.kdcs[realm] = realm, strings.Split(kdcs, ":")
	}
	return p.config()
}

func (p *profile) readFile(path string) error {
	if p.files++; p.files > maxIncludes {
		return fmt.Errorf("%s: more than %d included files", path, maxIncludes)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return p.parse(path, text, p.include)
}

// includedName matches the files that includedir reads.
var includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)

func (p *profile) include(directive, path string) error {
	if directive == "include" {
		return p.readFile(path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !e.IsDir() && includedName.MatchString(e.Name()) {
			if err := p.readFile(filepath.Join(path, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *profile) parse(file, text string, include func(directive, path string) error) error {
	var section, lastKey string
	var blocks []string
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		directive, path, _ := strings.Cut(line, " ")
		key, value, isRelation := strings.Cut(line, "=")
		key, value = strings.TrimSpace(key), strings.Trim(strings.TrimSpace(value), `"`)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case directive == "include" || directive == "includedir":
			if err := include(directive, strings.TrimSpace(path)); err != nil {
				return err
			}
		case line[0] == '[':
			section, blocks = strings.ToLower(strings.Trim(line, "[]* ")), nil
		case section == "":
		case line[0] == '}' && len(blocks) > 0:
			blocks = blocks[:len(blocks)-1]
		case line == "{":
			blocks = append(blocks, lastKey)
		case !isRelation:
			return fmt.Errorf("%s:%d: not of the form name = value", file, i+1)
		case value == "{":
			blocks = append(blocks, key)
		case value == "":
			lastKey = key
		default:
			p.set(section, blocks, key, value)
		}
	}
	return nil
}

// set records a relation. Of a repeated one the first counts.
func (p *profile) set(section string, blocks []string, key, value string) {
	key = strings.ToLower(key)
	switch {
	case section == "libdefaults" && len(blocks) == 0:
		p.defaults[key] = cmp.Or(p.defaults[key], value)
	case section == "domain_realm" && len(blocks) == 0:
		p.domains[key] = cmp.Or(p.domains[key], value)
	case section == "realms" && len(blocks) == 1 && key == "kdc":
		p.kdcs[blocks[0]] = append(p.kdcs[blocks[0]], strings.Fields(value)...)
	}
}

func (p *profile) config() (*config.Config, error) {
	c := config.New()
	c.DomainRealm = p.domains
	for realm, kdcs := range p.kdcs {
		for i, kdc := range kdcs {
			if _, _, err := net.SplitHostPort(kdc); err != nil {
				kdcs[i] = net.JoinHostPort(strings.Trim(kdc, "[]"), "88")
			}
		}
		c.Realms = append(c.Realms, config.Realm{Realm: realm, KDC: kdcs})
	}
	d := &c.LibDefaults
	d.DefaultRealm = p.defaults["default_realm"]
	lookup := strings.ToLower(cmp.Or(p.defaults["dns_lookup_kdc"], p.defaults["dns_fallback"], "true"))
	d.DNSLookupKDC = slices.Contains([]string{"true", "yes", "y", "t", "on", "1"}, lookup)
	var err error
	if d.UDPPreferenceLimit, err = strconv.Atoi(cmp.Or(p.defaults["udp_preference_limit"], "1465")); err != nil {
		return nil, fmt.Errorf("krb5.conf: udp_preference_limit: %w", err)
	}
	d.UDPPreferenceLimit = max(d.UDPPreferenceLimit, 1) // gokrb5 takes only 1 for "always TCP"
	skew := cmp.Or(p.defaults["clockskew"], "300")
	if strings.Trim(skew, "0123456789") == "" {
		skew += "s"
	}
	if d.Clockskew, err = time.ParseDuration(skew); err != nil || d.Clockskew < 0 {
		return nil, fmt.Errorf("krb5.conf: clockskew %q is not a number of seconds", p.defaults["clockskew"])
	}
	if d.PermittedEnctypeIDs = permittedTypes(cmp.Or(p.defaults["permitted_enctypes"], "DEFAULT")); len(d.PermittedEnctypeIDs) == 0 {
		return nil, errors.New("krb5.conf: permitted_enctypes names no AES encryption type, and Weir supports no others")
	}
	d.DefaultTktEnctypeIDs, d.DefaultTGSEnctypeIDs = d.PermittedEnctypeIDs, d.PermittedEnctypeIDs
	return c, nil
}

// permittedTypes returns the AES types that a list in the syntax of permitted_enctypes allows.
func permittedTypes(list string) (ids []int32) {
	sha1 := []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96}
	sha2 := []int32{etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}
	all := slices.Concat(sha1, sha2)
	for word := range strings.FieldsSeq(strings.ReplaceAll(strings.ToLower(list), ",", " ")) {
		name := strings.TrimLeft(word, "+-")
		for _, id := range all {
			switch named := name == "default" || name == "aes" || etypeID.ETypesByName[name] == id; {
			case named && word[0] == '-':
				ids = slices.DeleteFunc(ids, func(other int32) bool { return other == id })
			case named && !slices.Contains(ids, id):
				ids = append(ids, id)
			}
		}
	}
	return ids
}
