package container

import (
	"fmt"

	"weir/internal/common/config"
)

// AdviseOnController adds a hint to err if the report faults the controller listener that a single node gets by
// default, which the user has never named.
func AdviseOnController(err error, report *config.Report) error {
	for _, problem := range report.Problems {
		if problem.File == "defaults" && problem.Key == "controller.listener.names" {
			return fmt.Errorf("%w\nhint: this node is its own controller. Name every listener in "+
				"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, as in CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL. "+
				"If you set KAFKA_LISTENERS, include CONTROLLER://127.0.0.1:9093", err)
		}
	}
	return err
}
