package demo

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestRegistryAvoidsATakenPort(t *testing.T) {
	taken := fmt.Sprintf("127.0.0.1:%d", firstRegistryPort)
	if l, err := net.Listen("tcp", taken); err == nil {
		defer l.Close()
	} else if !errors.Is(err, syscall.EADDRINUSE) {
		t.Fatal(err)
	}
	c, err := newCluster("true", t.TempDir(), 1, false)
	if err != nil {
		t.Fatal(err)
	}
	address := strings.TrimPrefix(c.registryURLs(), "http://")
	text, err := os.ReadFile(c.nodes[0].settings())
	if err != nil || address == taken || !strings.Contains(string(text), "weir.registry.listener="+address+"\n") {
		t.Errorf("the registry is at %s, %v:\n%s", address, err, text)
	}
}
