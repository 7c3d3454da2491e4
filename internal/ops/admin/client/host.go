package client

import (
	"fmt"
	"os"

	"weir/internal/common/config"
	"weir/internal/common/security/bounded"
	"weir/internal/common/security/jaas"
)

// Host returns this process's variables, files and Java properties.
func Host() config.Host {
	// Kafka's scripts pass on KAFKA_OPTS, and the JVM reads the other variables itself. Later ones win.
	options := os.ExpandEnv("$JAVA_TOOL_OPTIONS $JDK_JAVA_OPTIONS $KAFKA_OPTS $_JAVA_OPTIONS")
	return config.Host{LookupEnv: os.LookupEnv, ReadFile: readProvided, Properties: jaas.SystemProperties(options)}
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
