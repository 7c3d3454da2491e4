package source

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
)

const (
	opSASL        = 102
	maxLoginFrame = 64 << 10
	// ZooKeeper's servers and clients agree on these instead of a host name.
	digestRealm = "zk-sasl-md5"
	digestURI   = "zookeeper/" + digestRealm
)

type login struct{ user, password string }

// digestConn logs in with SASL DIGEST-MD5 (RFC 2831), as Kafka does. The client library has only the scheme "digest", whose
// identity does not match the ACLs of Kafka's znodes. The login happens before the library sees the response to its connect request.
type digestConn struct {
	net.Conn
	login login
	fail  func(error)
	rest  io.Reader // nil before the first Read
}

func (c *digestConn) Read(p []byte) (int, error) {
	if c.rest == nil {
		response, err := readFrame(c.Conn)
		if err != nil {
			return 0, err
		}
		if err := c.login.run(c.Conn, rand.Text()); err != nil {
			c.fail(fmt.Errorf("logging in as %q: %w", c.login.user, err))
			return 0, err
		}
		c.rest = io.MultiReader(bytes.NewReader(appendSized(nil, response)), c.Conn)
	}
	return c.rest.Read(p)
}

func appendSized(dst, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(data))), data...)
}

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxLoginFrame {
		return nil, errors.New("the response is not ZooKeeper's")
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(r, frame)
	return frame, err
}

// exchange sends a SASL token and returns the server's.
func exchange(conn io.ReadWriter, token string) (string, error) {
	const codeAt, tokenAt = 12, 20 // after xid and zxid; after the code and the token's length
	header := binary.BigEndian.AppendUint32(make([]byte, 4), opSASL)
	if _, err := conn.Write(appendSized(nil, appendSized(header, []byte(token)))); err != nil {
		return "", err
	}
	frame, err := readFrame(conn)
	if err != nil || len(frame) <= tokenAt || binary.BigEndian.Uint32(frame[codeAt:]) != 0 {
		return "", errors.New("ZooKeeper refused the login; check the password, and that the server has a JAAS file")
	}
	return string(frame[tokenAt:]), nil
}

func (l login) run(conn io.ReadWriter, clientNonce string) error {
	challenge, err := exchange(conn, "")
	if err != nil {
		return err
	}
	nonce := regexp.MustCompile(`(?:^|,)nonce="([^"\\]+)"`).FindStringSubmatch(challenge)
	if nonce == nil {
		return errors.New("the server does not offer DIGEST-MD5")
	}
	prove := func(method string) string { return l.prove(digestRealm, nonce[1], clientNonce, method+":"+digestURI) }
	confirmation, err := exchange(conn, fmt.Sprintf(
		`charset=utf-8,username="%s",realm="%s",nonce="%s",nc=00000001,cnonce="%s",digest-uri="%s",response=%s,qop=auth`,
		strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(l.user), digestRealm, nonce[1], clientNonce, digestURI, prove("AUTHENTICATE")))
	if err == nil && !hmac.Equal([]byte(confirmation), []byte("rspauth="+prove(""))) {
		return errors.New("the server does not know the password")
	}
	return err
}

// prove computes the response value of RFC 2831, section 2.1.2.1.
func (l login) prove(realm, nonce, clientNonce, a2 string) string {
	secret := md5.Sum(slices.Concat(latin1(l.user), []byte(":"+realm+":"), latin1(l.password)))
	a1 := fmt.Appendf(secret[:], ":%s:%s", nonce, clientNonce)
	return fmt.Sprintf("%x", md5.Sum(fmt.Appendf(nil, "%x:%s:00000001:%s:auth:%x", md5.Sum(a1), nonce, clientNonce, md5.Sum([]byte(a2)))))
}

// latin1 returns the text in ISO 8859-1 if it fits, and otherwise in UTF-8.
func latin1(text string) []byte {
	var b []byte
	for _, r := range text {
		if r > 0xff {
			return []byte(text)
		}
		b = append(b, byte(r))
	}
	return b
}
