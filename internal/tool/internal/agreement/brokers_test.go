package agreement

// listBrokerRows returns the rows of the changes to brokers and replicas.
func listBrokerRows() []row {
	return nil
}
