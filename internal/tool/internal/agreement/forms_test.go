package agreement

// listFormRows returns the rows of the changes to records, ACLs, users and quotas.
func listFormRows() []row {
	return nil
}
