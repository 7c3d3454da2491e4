package weirtest_test

import (
	"net/http"
	"strings"
	"testing"

	"weir/weirtest"
)

func TestRegistryKeepsItsURLAndSchemas(t *testing.T) {
	cluster := weirtest.Start(t, weirtest.Registry())
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	wantOK := func(resp *http.Response, err error) {
		t.Helper()
		must(t, err)
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatal(resp.Status)
		}
	}
	url := cluster.RegistryURL()
	wantOK(client.Post(url+"/subjects/s/versions", "application/json", strings.NewReader(`{"schema":"\"int\""}`)))
	cluster.Node(1).Kill()
	cluster.Node(1).Restart()
	wantOK(client.Get(url + "/schemas/ids/1"))
}
