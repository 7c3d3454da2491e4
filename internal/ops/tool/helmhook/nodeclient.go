package helmhook

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
)

const (
	tlsDir = "/run/weir/tls/"
	// tlsNameVariable holds a name in the nodes' certificate, because the Jobs connect to the pods' addresses.
	tlsNameVariable = "WEIR_POD_TLS_NAME"
)

// newNodeClient returns nil without a name. It reads the files for each connection, since they may be renewed.
func newNodeClient(serverName string) *http.Client {
	if serverName == "" {
		return nil
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		own, err := tls.LoadX509KeyPair(tlsDir+"tls.crt", tlsDir+"tls.key")
		if err != nil {
			return nil, err
		}
		authority, err := os.ReadFile(tlsDir + "ca.crt")
		if err != nil {
			return nil, err
		}
		config := &tls.Config{ServerName: serverName, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own}}
		config.RootCAs.AppendCertsFromPEM(authority) // without one, the handshake fails
		return (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
	}
	return &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DialTLSContext: dial}}
}
