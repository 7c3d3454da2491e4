package serve

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"time"
)

// Keys let one server and its link trust each other, and nobody else.
type Keys struct {
	// ClientProperties are the link's settings. They are secret.
	ClientProperties map[string]string
	server           *tls.Config
}

// NewKeys generates keys for one run.
func NewKeys() (*Keys, error) {
	server, err := newCertificate("weir restore", x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, err
	}
	client, err := newCertificate("weir restore link", x509.ExtKeyUsageClientAuth)
	if err != nil {
		return nil, err
	}
	clientKey, err := x509.MarshalPKCS8PrivateKey(client.PrivateKey)
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	trusted.AddCert(client.Leaf)
	return &Keys{
		server: &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{server},
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusted,
		},
		ClientProperties: map[string]string{
			"security.protocol":              "SSL",
			"ssl.keystore.type":              "PEM",
			"ssl.keystore.key":               encodePEM("PRIVATE KEY", clientKey),
			"ssl.keystore.certificate.chain": encodePEM("CERTIFICATE", client.Leaf.Raw),
			"ssl.truststore.type":            "PEM",
			"ssl.truststore.certificates":    encodePEM("CERTIFICATE", server.Leaf.Raw),
			// Only this one certificate is trusted, so its host name would add nothing.
			"ssl.endpoint.identification.algorithm": "",
		},
	}, nil
}

// newCertificate allows for wrong clocks. The certificate is useless once the process has ended.
func newCertificate(name string, usage x509.ExtKeyUsage) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().AddDate(1, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{usage},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
