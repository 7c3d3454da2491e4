package doctor

import "weir/internal/common/protocol/software"

// LibraryAdvice names the values of --client for which weir user settings writes a library's timeouts.
type LibraryAdvice struct {
	Library software.Library
	Clients []string
}

var libraryAdvice = []LibraryAdvice{
	{software.Java, []string{"java", "spring-boot"}},
	{software.Librdkafka, []string{"librdkafka", "confluent-kafka"}},
	{software.FranzGo, []string{"franz-go"}},
	{software.Sarama, []string{"sarama"}},
	{software.KafkaPython, []string{"kafka-python"}},
	{software.Other, []string{"kafka-go", "kafkajs"}},
}

// AdviseLibraries returns the advice for the connected libraries. It is not a finding, because a broker sees neither their timeouts
// nor a proxy, so nothing could clear it.
func AdviseLibraries(c *Cluster) (advice []LibraryAdvice) {
	for _, a := range libraryAdvice {
		if len(c.Brokers) > 1 && c.Libraries[a.Library] > 0 {
			advice = append(advice, a)
		}
	}
	return advice
}
