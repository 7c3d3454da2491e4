package cli

import (
	"net"
	"slices"
	"strings"
)

// withoutZooKeeper gives a line that was refused a better hint when it is one of the days of ZooKeeper: the same command for a
// cluster of today, ready to be pasted.
func withoutZooKeeper(err error, name string, args []string) error {
	f, ok := err.(*Failure)
	if line := Modern(name, args); ok && line != "" {
		f.Hint = "ask the brokers directly: " + line
	}
	return err
}

// Flags that went with ZooKeeper. They change nothing on clusters of today.
var gone = []string{"--force", "--disable-rack-aware", "--new-consumer", "--authorizer"}

const brokerPort = "9092"

// Modern rewrites a command line with --zookeeper (or, of kafka-acls, --authorizer-properties zookeeper.connect=…); "" for
// others. Brokers are taken to run where ZooKeeper ran, at the usual port.
func Modern(name string, args []string) string {
	var servers string
	var out, configs []string
	direct := slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, "--bootstrap-server") })
	for i := 0; i < len(args); i++ {
		flag, value, attached := strings.Cut(args[i], "=")
		takes := slices.Contains([]string{"--zookeeper", "--authorizer-properties", "--authorizer", "--config", "--delete-config"}, flag)
		if takes && !attached && i+1 < len(args) {
			i++
			value = args[i]
		}
		switch {
		case flag == "--zookeeper":
			servers = brokersAt(value)
		case flag == "--authorizer-properties":
			if connect, ok := strings.CutPrefix(value, "zookeeper.connect="); ok {
				servers = brokersAt(connect)
			}
		case slices.Contains(gone, flag):
		case takes && strings.HasSuffix(name, "topics") && slices.Contains(args, "--alter"):
			configs = append(configs, strings.Replace(flag, "--config", "--add-config", 1), Quote(value))
		case takes:
			out = append(out, flag, Quote(value))
		default:
			out = append(out, Quote(args[i]))
		}
	}
	if servers == "" {
		return ""
	}
	servers = Quote(servers)
	if !direct {
		out = append([]string{"--bootstrap-server", servers}, out...)
	}
	line := name + " " + strings.Join(out, " ")
	if configs == nil {
		return line
	}
	// Settings of topics have a tool of their own now.
	other := strings.TrimSuffix(name, "topics") + "configs --bootstrap-server " + servers + " --alter"
	if i := slices.Index(out, "--topic"); i >= 0 && i+1 < len(out) {
		other += " --topic " + out[i+1]
	}
	other += " " + strings.Join(joined(configs), " ")
	if slices.Contains(out, "--partitions") {
		return line + " && " + other
	}
	return other
}

// joined puts the values of flags that were given several times behind one flag.
func joined(flags []string) []string {
	var out []string
	for i := 0; i < len(flags); i += 2 {
		if at := slices.Index(out, flags[i]); at >= 0 {
			out[at+1] += "," + flags[i+1]
			continue
		}
		out = append(out, flags[i], flags[i+1])
	}
	return out
}

// brokersAt turns the address of ZooKeeper, host:2181,…/chroot, into that of brokers on the same machines.
func brokersAt(connect string) string {
	connect, _, _ = strings.Cut(connect, "/")
	var out []string
	for _, a := range Items(connect) {
		host, _, err := net.SplitHostPort(a)
		if err != nil {
			host = a
		}
		out = append(out, net.JoinHostPort(host, brokerPort))
	}
	if out == nil {
		return "HOST:" + brokerPort
	}
	return strings.Join(out, ",")
}
