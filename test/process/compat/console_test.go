package compat

import (
	"bufio"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// consolePages are the released GET routes, with parameters that name something in the fixture.
var consolePages = []string{
	"/", "/overview/live", "/change?id=unknown",
	"/topics", "/topics/topic?name=events", "/topics/partition?name=events&partition=0", "/topics/diagnosis?name=events&partition=0",
	"/topics/config?name=events", "/topics/create", "/topics/configure?name=events&key=retention.ms",
	"/topics/add-partitions?name=events", "/topics/replication?name=events",
	"/records?topic=events", "/records/record?topic=events&partition=0&offset=1",
	"/records/download?topic=events&partition=0&offset=1&part=value", "/records/produce?topic=events",
	"/records/follow?topic=events", "/records/follow/events?topic=events",
	"/records/search?topic=events", "/records/search/events?topic=events&q=codec",
	"/groups", "/groups/table", "/groups/group?id=classic", "/groups/reset?id=empty",
	"/transactions", "/transactions/open", "/transactions/hanging",
	"/brokers", "/brokers/broker?id=1", "/brokers/safe-to-stop?id=1", "/brokers/moves", "/brokers/rebalance", "/brokers/decommission",
	"/security", "/security/users", "/security/quotas",
	"/topics/groups?name=events", "/groups/readers?name=events", "/records/export?topic=events&records=0.1&format=csv",
	"/brokers/config?id=1", "/brokers/configure?id=1&key=message.max.bytes", "/mirrors", "/mirrors/links",
	"/security/acl", "/security/user", "/security/quota",
}

// consoleChanges are the released POST routes. Without a form, none of them changes anything.
var consoleChanges = []string{
	"/change", "/overview/demo",
	"/topics/create", "/topics/configure", "/topics/add-partitions", "/topics/replication", "/topics/delete", "/records/produce",
	"/groups/reset", "/groups/delete", "/transactions/abort", "/transactions/abort-hanging",
	"/brokers/rebalance", "/brokers/decommission", "/brokers/cancel",
	"/topics/empty", "/brokers/configure",
	"/security/acl", "/security/acl/delete", "/security/user", "/security/user/delete", "/security/quota", "/security/quota/delete",
}

// These are the routes for drains and moves.
var (
	format7ConsolePages = []string{
		"/topics/move?name=events&partition=0", "/topics/leader?name=events&partition=0", "/brokers/throttle",
	}
	format7ConsoleChanges = []string{
		"/brokers/drain", "/brokers/return",
		"/brokers/cancel-move", "/brokers/throttle", "/topics/move", "/topics/leader",
	}
)

// unreleasedConsolePages are in no release's testdata yet. The next release records them with the others.
var unreleasedConsolePages = []string{
	"/clients", "/clients/table", "/topics/usage?name=events", "/topics/users?name=events",
}

func (s *session) consoleRoutes() (f facts) {
	t := s.t
	pages, changes := slices.Concat(consolePages, unreleasedConsolePages), consoleChanges
	if s.cluster.hasFormat7() {
		pages = slices.Concat(pages, format7ConsolePages)
		changes = slices.Concat(changes, format7ConsoleChanges)
	}
	addr := s.startConsole("--bootstrap-server", s.node.Addr)
	for _, path := range pages {
		f.addRoute(t, http.MethodGet, addr, path)
	}
	// A route may respond with 404 too, so only the page for an unknown address shows that there is none.
	message := func(path string) string {
		_, body := request(t, http.MethodPost, addr+path, nil)
		return mainElement.FindString(body)
	}
	unknown := message("/unknown")
	if unknown == "" {
		t.Fatalf("the console's error page does not match %s", mainElement)
	}
	for _, path := range changes {
		if message(path) != unknown {
			f.addf("POST %s", path)
		}
	}
	addr = s.startConsole(append(s.loginFlags(users[0]), "--sign-in")...)
	f.addRoute(t, http.MethodGet, addr, "/sign-in")
	f.addRoute(t, http.MethodPost, addr, "/sign-in")
	f.addRoute(t, http.MethodPost, addr, "/sign-out")
	if s.cluster.hasFormat6() {
		f.addRoute(t, http.MethodGet, addr, "/livez")
		f.addRoute(t, http.MethodGet, addr, "/readyz")
	}
	if s.cluster.hasFormat5() {
		f = append(f, s.singleSignOnRoutes()...)
	}
	return f
}

// singleSignOnRoutes needs no working provider: each route fails with its own status, and an unknown one redirects.
func (s *session) singleSignOnRoutes() (f facts) {
	provider := httptest.NewServer(http.NotFoundHandler())
	defer provider.Close()
	flags := []string{"--sign-in", "--oidc-issuer", provider.URL, "--oidc-client-id", "console"}
	addr := s.startConsole(append(s.loginFlags(users[0]), flags...)...)
	f.addRoute(s.t, http.MethodGet, addr, "/sign-in/oidc")
	f.addRoute(s.t, http.MethodGet, addr, "/sign-in/callback")
	return f
}

var mainElement = regexp.MustCompile(`(?s)<main.*</main>`)

// startConsole returns the address of a console that runs until the test ends.
func (s *session) startConsole(args ...string) string {
	t, addr := s.t, freeAddress(s.t)
	cmd := exec.CommandContext(t.Context(), s.cluster.binary, append([]string{"console", "--listen", addr}, args...)...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.Contains(lines.Text(), addr) {
			return addr
		}
	}
	t.Fatal("the console exited without printing its address")
	return ""
}
