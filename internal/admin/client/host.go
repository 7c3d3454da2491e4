package client

import (
	"fmt"
	"os"

	"weir/internal/config"
	"weir/internal/security/bounded"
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
	return bounded.ReadFile(path, config.MaxProvidedBytes)
}
