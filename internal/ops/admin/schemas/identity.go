package schemas

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
)

// ownTransport sends requests only to the cluster's own registries. A broker does not know if a container or a tunnel changes
// its port, so its URL can lead to another program, or to a registry with other ids. This prevents mistakes; TLS prevents fraud.
type ownTransport struct {
	next    http.RoundTripper
	servers []string // the Server headers that the brokers have reported
	checked sync.Map // by host and port
}

func (t *ownTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	err := t.checkServer(req)
	if err == nil {
		return t.next.RoundTrip(req)
	}
	if req.Body != nil {
		err = errors.Join(err, req.Body.Close())
	}
	return nil, err
}

func (t *ownTransport) checkServer(req *http.Request) error {
	host := req.URL.Host
	if _, ok := t.checked.Load(host); ok {
		return nil
	}
	probe, err := http.NewRequestWithContext(req.Context(), http.MethodOptions, req.URL.Scheme+"://"+host+"/", nil)
	if err != nil {
		return err
	}
	resp, err := t.next.RoundTrip(probe)
	if err != nil {
		return err
	}
	if err := resp.Body.Close(); err != nil {
		return err
	}
	if !slices.Contains(t.servers, resp.Header.Get("Server")) {
		return fmt.Errorf("the server at %s does not belong to this cluster; if a container or a proxy changes the address, give --schema-registry URL", host)
	}
	t.checked.Store(host, true)
	return nil
}
