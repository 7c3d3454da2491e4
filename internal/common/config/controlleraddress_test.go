package config

import "testing"

func TestControllersAdvertiseNoLocalAddressOfTheirOwnAccord(t *testing.T) {
	const base = "process.roles=controller\nnode.id=1\ncontroller.listener.names=C\nlistener.security.protocol.map=C:PLAINTEXT\n"
	for text, want := range map[string]string{
		"listeners=C://0.0.0.0:9093\ncontroller.quorum.voters=1@a:9093,2@b:9093":            "a",
		"listeners=C://[::]:9093\ncontroller.quorum.voters=1@a:9093,2@b:9093":               "a",
		"listeners=C://:9093\ncontroller.quorum.voters=1@a:9093,2@b:9093":                   "a",
		"listeners=C://:9093\ncontroller.quorum.voters=1@localhost:9093,2@b:9093":           "",
		"listeners=C://0.0.0.0:9093\ncontroller.quorum.bootstrap.servers=a:9093":            "",
		"listeners=C://localhost:9093\ncontroller.quorum.voters=1@localhost:9093":           "localhost",
		"listeners=C://:9093\nadvertised.listeners=C://x:1\ncontroller.quorum.voters=1@a:1": "x",
	} {
		s, _, err := Load("c", []byte(base+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		n, err := s.Node()
		if err != nil {
			t.Fatal(err)
		}
		if got := n.ControllerAddresses[0].Host; got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
