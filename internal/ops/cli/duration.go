package cli

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"weir/internal/common/base/lazy"
)

// errDuration is what Java says.
var errDuration = errors.New("Text cannot be parsed to a Duration") //nolint:staticcheck // Apache Kafka's words

// duration is the form of ISO 8601 that java.time.Duration reads: days, hours, minutes and seconds, each with a sign of its
// own if need be.
var duration = lazy.Regexp(`(?i)^([-+]?)P(?:([-+]?\d+)D)?(T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+(?:[.,]\d{0,9})?)S)?)?$`)

// Duration reads a duration as Java writes it: PnDTnHnMnS.
func Duration(text string) (time.Duration, error) {
	m := duration().FindStringSubmatch(text)
	if m == nil || len(m[3]) == 1 || m[2]+m[3] == "" {
		return 0, errDuration
	}
	var total float64 // seconds
	for i, unit := range map[int]float64{2: 86400, 4: 3600, 5: 60, 6: 1} {
		if m[i] == "" {
			continue
		}
		n, err := strconv.ParseFloat(strings.ReplaceAll(m[i], ",", "."), 64)
		if err != nil {
			return 0, errDuration
		}
		total += n * unit
	}
	if m[1] == "-" {
		total = -total
	}
	return time.Duration(total * float64(time.Second)), nil
}
