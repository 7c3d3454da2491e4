package client

// Command is the program that a client works for. The client tells it what a person may want to know while a call
// still waits, which no result could carry. The command decides where and whether that is printed.
type Command interface {
	// Hint may be called from any goroutine.
	Hint(format string, args ...any)
	// AnnounceCluster is called when the first change is sent.
	AnnounceCluster()
	ClientID() string
	// Native is false under the names of Apache Kafka's tools, whose errors keep their words.
	Native() bool
}

// chooseWording returns Apache Kafka's text for a command that runs under one of its names.
func chooseWording(c Command, kafka, plain string) string {
	if c == nil || c.Native() {
		return plain
	}
	return kafka
}
