package testnode

import "os"

// The commands that tests start inherit this process's environment, and must never find the developer's own clusters.
func init() {
	for name, value := range map[string]string{"WEIR_BOOTSTRAP_SERVER": "", "WEIR_PROFILE": "", "WEIR_CONFIG_DIR": os.DevNull} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
}
