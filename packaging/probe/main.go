// Probe is the image's cub and nc, which health checks use and Debian's slim image lacks. It is the command whose name
// it is called by. An option that it does not implement is an error.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
)

func main() {
	name, run := filepath.Base(os.Args[0]), cub
	if name == "nc" {
		run = netcat
	}
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// flagSet is a command's options, with the usage that an error shows.
type flagSet struct {
	*pflag.FlagSet
	usage string
}

func newFlags(usage string) flagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	return flagSet{flags, usage}
}

// parse requires count arguments beside the options.
func (f flagSet) parse(args []string, count int) error {
	if err := f.Parse(args); err != nil {
		return fmt.Errorf("%w; %w", err, f.misuse())
	}
	if f.NArg() != count {
		return f.misuse()
	}
	return nil
}

func (f flagSet) misuse() error { return errors.New("this image has only: " + f.usage) }
