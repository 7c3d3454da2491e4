package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// cub waits for a cluster, with the arguments that the command has in Confluent's images. It asks through Weir's tools.
func cub(args []string) error {
	flags := newFlags("cub zk-ready CONNECT SECONDS, and cub kafka-ready (-b SERVERS [-c FILE] | -z CONNECT) BROKERS SECONDS")
	servers := flags.StringP("bootstrap_broker_list", "b", "", "the brokers")
	connect := flags.StringP("zookeeper_connect", "z", "", "ZooKeeper's address, if the brokers are not given")
	file := flags.StringP("config", "c", "", "the client's properties")
	if err := flags.parse(args, 3); err != nil {
		return err
	}
	limit, err := time.ParseDuration(flags.Arg(2) + "s")
	if err != nil {
		return flags.misuse()
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if flags.Arg(0) == "zk-ready" && flags.NFlag() == 0 {
		addresses, _, _ := strings.Cut(flags.Arg(1), "/") // the first broker creates the chroot
		return retry(ctx, func() error {
			_, err := runTool(ctx, "zookeeper-shell", addresses, "ls", "/")
			return err
		})
	}
	want, err := strconv.Atoi(flags.Arg(1))
	if flags.Arg(0) != "kafka-ready" || err != nil || *servers+*connect == "" {
		return flags.misuse()
	}
	return retry(ctx, func() error {
		got, err := countBrokers(ctx, *servers, *connect, *file)
		if err == nil && got < want {
			err = fmt.Errorf("%d of %d brokers are running", got, want)
		}
		return err
	})
}

var (
	endpointRow = regexp.MustCompile(`(?m)^\d+\s`)
	idList      = regexp.MustCompile(`(?m)^\[([\d, ]*)]$`)
)

func countBrokers(ctx context.Context, servers, connect, file string) (int, error) {
	if servers == "" {
		out, err := runTool(ctx, "zookeeper-shell", connect, "ls", "/brokers/ids")
		return len(strings.Fields(strings.Trim(idList.FindString(out), "[]"))), err
	}
	args := []string{"list-endpoints", "--bootstrap-server", servers}
	if file != "" {
		args = append(args, "--command-config", file)
	}
	out, err := runTool(ctx, "kafka-cluster", args...)
	return len(endpointRow.FindAllString(out, -1)), err
}

func runTool(ctx context.Context, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "/usr/bin/"+name, args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", name, err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}

// retry returns the error of the last attempt that the timeout did not cut short, if there was one.
func retry(ctx context.Context, attempt func() error) (last error) {
	const interval = 500 * time.Millisecond
	for {
		err := attempt()
		if err == nil {
			return nil
		} else if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not ready in time: %w", last)
		case <-time.After(interval):
		}
	}
}
