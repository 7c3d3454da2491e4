package convert

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/security/principal"
	"weir/internal/node/metadata/image"
)

// unescape reverses the percent-encoding of names, in which a plus is a space.
func unescape(text string) (string, error) {
	parts := strings.Split(strings.ReplaceAll(text, "+", " "), "%")
	name, valid := []byte(parts[0]), true
	for _, part := range parts[1:] {
		b, err := hex.DecodeString(part[:min(2, len(part))])
		if valid = err == nil && len(b) == 1; !valid {
			break
		}
		name = append(append(name, b[0]), part[2:]...)
	}
	if !valid || !utf8.Valid(name) || len(name) > maxText {
		return "", errors.New("a name is not percent-encoded UTF-8, or is too long")
	}
	return string(name), nil
}

// entities calls visit for each child of a znode whose children are users, client ids or addresses.
func (c *converter) entities(parent *Node, path string, visit func(image.QuotaName, string, *Node)) {
	seen := map[image.QuotaName]bool{}
	for child, n := range parent.all() {
		name, err := unescape(child)
		entity := image.QuotaNameOf(&name)
		if child == defaultEntity {
			entity = image.QuotaNameOf(nil)
		}
		if err == nil && seen[entity] {
			err = errors.New("another znode spells the same name")
		}
		if err != nil {
			c.refuse(path+"/"+child, err)
			continue
		}
		seen[entity] = true
		visit(entity, path+"/"+child, n)
	}
}

func (c *converter) convertClients() {
	c.entities(c.root.find("config", "users"), "/config/users", func(user image.QuotaName, path string, n *Node) {
		c.convertEntity(image.QuotaEntity{User: user}, path, n)
		c.entities(n.find("clients"), path+"/clients", func(client image.QuotaName, path string, n *Node) {
			c.convertEntity(image.QuotaEntity{User: user, ClientID: client}, path, n)
		})
	})
	c.entities(c.root.find("config", "clients"), "/config/clients", func(client image.QuotaName, path string, n *Node) {
		c.convertEntity(image.QuotaEntity{ClientID: client}, path, n)
	})
	c.entities(c.root.find("config", "ips"), "/config/ips", func(ip image.QuotaName, path string, n *Node) {
		c.convertEntity(image.QuotaEntity{IP: ip}, path, n)
	})
}

func (c *converter) convertEntity(e image.QuotaEntity, path string, n *Node) {
	values := c.readConfig(path, n)
	isUser := e.User.Present && !e.User.Default && !e.ClientID.Present
	clientQuotas := []string{image.QuotaProducerByteRate, image.QuotaConsumerByteRate, image.QuotaRequestPercentage, image.QuotaControllerMutationRate}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch {
		case isUser && key == "SCRAM-SHA-256":
			c.convertCredential(path, e.User.Name, image.ScramSHA256, sha256.Size, values[key])
		case isUser && key == "SCRAM-SHA-512":
			c.convertCredential(path, e.User.Name, image.ScramSHA512, sha512.Size, values[key])
		case e.IP.Present && key == image.QuotaConnectionCreationRate, !e.IP.Present && slices.Contains(clientQuotas, key):
			c.convertQuota(path, e, key, values[key])
		default:
			c.report(Risk, titleUnknown, path, key+" is left out")
		}
	}
}

func (c *converter) convertQuota(path string, e image.QuotaEntity, key, text string) {
	value, err := strconv.ParseFloat(config.Trim(text), 64)
	if err != nil || math.IsNaN(value) || math.IsInf(value, 0) || value <= 0 {
		c.report(Blocker, titleInvalid, fmt.Sprintf("%s: %s: a quota must be a number above 0", path, key), fixSetting)
		return
	}
	if _, isAddr := e.IP.Addr(); e.IP.Present && !e.IP.Default && !isAddr {
		c.report(Risk, "quotas for host names", e.IP.Name, "Weir enforces only those for addresses")
	}
	c.emit(image.ClientQuota{Entity: e, Key: key, Value: value}.Record(false))
}

// convertCredential reads salt=…,stored_key=…,server_key=…,iterations=N.
func (c *converter) convertCredential(path, user string, mechanism int8, keyBytes int, text string) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(field, "=")
		fields[name] = value
	}
	valid := len(fields) == 4 && strings.Count(text, ",") == 3
	decode := func(name string) []byte {
		b, err := base64.StdEncoding.DecodeString(fields[name])
		valid = valid && err == nil && len(b) > 0
		return b
	}
	r := &records.UserScramCredentialRecord{
		Name: user, Mechanism: mechanism, Salt: decode("salt"), StoredKey: decode("stored_key"), ServerKey: decode("server_key"),
	}
	iterations, isNumber := parseID(fields["iterations"])
	if r.Iterations = iterations; !valid || !isNumber || iterations == 0 || len(r.StoredKey) != keyBytes || len(r.ServerKey) != keyBytes {
		c.refuse(path, errors.New("a SCRAM credential is malformed"))
		return
	}
	c.emit(records.Versioned{Record: r})
}

func (c *converter) convertTokens() {
	for id, n := range c.root.find("delegation_token", "tokens").all() {
		o := parseVersioned(n.Data, 3)
		readPrincipal := func(text string) principal.Principal {
			name, err := unescape(text)
			p, ok := principal.Parse(name)
			if err != nil || !ok {
				o.fail("a principal is malformed")
			}
			return p
		}
		t := image.DelegationToken{
			ID: o.text("tokenId"), Owner: readPrincipal(o.text("owner")), IssuedMs: required[int64](o, "issueTimestamp"),
			ExpiresMs: required[int64](o, "expiryTimestamp"), MaxMs: required[int64](o, "maxTimestamp"),
		}
		t.Requester = t.Owner
		if requester, ok := optional[string](o, "tokenRequester"); ok { // from Kafka 3.3 on
			t.Requester = readPrincipal(requester)
		}
		for _, renewer := range required[[]string](o, "renewers") {
			t.Renewers = append(t.Renewers, readPrincipal(renewer))
		}
		if t.ID != id {
			o.fail("tokenId is not the znode's name")
		}
		// An unknown field might restrict the token.
		if err := o.finishStrictly(); err != nil {
			c.refuse("/delegation_token/tokens/"+id, err)
			continue
		}
		c.emit(t.Record())
		c.report(Advice, "delegation tokens", id, "they stay valid if every broker and controller has the same delegation.token.secret.key as before")
	}
}
