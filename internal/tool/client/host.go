package client

import (
	"fmt"
	"io"
	"os"

	"weir/internal/config"
	"weir/internal/security/jaas"
)

// Host returns this process's variables, files and KAFKA_OPTS for config providers.
func Host() config.Host {
	return config.Host{LookupEnv: os.LookupEnv, ReadFile: readProvided, Properties: jaas.SystemProperties(os.Getenv("KAFKA_OPTS"))}
}

// readProvided reads regular files only: a pipe or a device that a dynamic config names could block the node.
func readProvided(path string) ([]byte, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, config.MaxProvidedBytes+1))
	if len(data) > config.MaxProvidedBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, config.MaxProvidedBytes)
	}
	return data, err
}
