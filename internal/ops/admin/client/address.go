package client

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"weir/internal/common/base/lazy"
	"weir/internal/ops/cli"
)

// CheckAddresses refuses a list that is not host:port,… in the words of the tools that look at it before they connect.
func CheckAddresses(list string) error {
	_, err := addresses(list)
	if err == nil {
		return nil
	}
	out := &cli.Failure{Text: "Please provide valid host:port like host1:9091,host2:9092\n", Code: 1}
	if invalid := (*cli.Failure)(nil); errors.As(err, &invalid) {
		out.Hint = invalid.Hint
	}
	return out
}

// Addresses returns the host:port addresses of a list of bootstrap servers.
func Addresses(list string) ([]string, error) { return addresses(list) }

// addressForm is an optional listener name, which has no effect, a host with or without brackets, and a port.
var addressForm = lazy.Regexp(`^(?:[\w.%+-]*://)?(?:\[([\w.%:-]*)\]|([\w.%:-]*)):(\d+)$`)

// addresses turns a list in any spelling that Apache Kafka's clients accept into addresses that can be dialed.
func addresses(list string) ([]string, error) {
	if list == "" {
		return nil, cli.Failf("You must set either bootstrap.servers or bootstrap.controllers")
	}
	var out []string
	for _, a := range cli.Items(list) {
		if a == "" {
			continue
		}
		parts := addressForm().FindStringSubmatch(a)
		if parts == nil {
			return nil, invalidAddress(a)
		}
		port, err := strconv.ParseUint(parts[3], 10, 16)
		if err != nil || port == 0 {
			return nil, invalidAddress(a)
		}
		host := parts[1] + parts[2]
		if host == "" {
			host = "localhost"
		}
		out = append(out, net.JoinHostPort(host, strconv.FormatUint(port, 10)))
	}
	if out == nil {
		return nil, cli.Failf("No resolvable bootstrap urls given in bootstrap.servers")
	}
	return out, nil
}

func invalidAddress(address string) error {
	hint := fmt.Sprintf("an address is host:port, such as localhost:9092, but this is %+q", address)
	if strings.ContainsAny(address, " ;\n") && strings.Count(address, ":") > 1 {
		hint = "separate addresses with commas"
	}
	return &cli.Failure{Text: "Invalid url in bootstrap.servers: " + address, Hint: hint, Code: 1}
}
