package groupcli

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Time reads the value of --to-datetime: YYYY-MM-DDThh:mm:ss.sss, in UTC unless a zone follows (Z, +02, +0200, +02:00).
func Time(text string) (time.Time, error) {
	if !strings.Contains(text, "T") {
		return time.Time{}, errors.New("Error parsing timestamp. It does not contain a 'T' according to ISO8601 format") //nolint:staticcheck // Apache Kafka's words
	}
	for _, layout := range []string{
		"2006-01-02T15:04:05.999999999", "2006-01-02T15:04:05.999999999Z07:00", "2006-01-02T15:04:05.999999999Z0700", "2006-01-02T15:04:05.999999999Z07",
	} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("Unparseable date: \"%s\"", text) //nolint:staticcheck // Apache Kafka's words
}
