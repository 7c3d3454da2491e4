package registry

import (
	"fmt"
	"slices"

	"weir/internal/addon/registry/schema"
)

// refusesMisreads reports whether the level is the default, or a stricter one, which must not accept more.
func (c *candidate) refusesMisreads() bool {
	isStricter := slices.Contains([]Level{BackwardTransitive, Full, FullTransitive}, c.config.Level)
	return isStricter || !c.state.StoresLevel(c.request.Subject)
}

// findMisreads returns the reasons against the newest version whose data the candidate would read as other values
// without an error. A topic keeps the records of all versions, so this looks beyond the latest at any level.
// A fault that the latest version has already does no new harm, and must not stop an application's next release.
func (c *candidate) findMisreads(versions []*Version) []string {
	reader, canMisread := c.parsed.(schema.Misreader)
	if !canMisread {
		return nil
	}
	var latest schema.Misreader
	successor := c.parsed
	for _, v := range slices.Backward(versions) {
		old, err := c.state.Parse(v, c.request.Formats)
		if err != nil {
			continue // the doctor names it
		}
		found := reader.FindMisreads(old, successor)
		if latest == nil {
			latest, _ = old.(schema.Misreader)
		} else if len(found) > 0 {
			found = subtractReasons(found, latest.FindMisreads(old, successor))
		}
		var reasons []string
		for _, reason := range found {
			const format = "the new schema would silently misread data of version %d: %s"
			reasons = append(reasons, fmt.Sprintf(format, v.Number, reason))
		}
		if reasons != nil {
			return append(reasons, "to allow that, set the subject's compatibility level to BACKWARD")
		}
		successor = old
	}
	return nil
}

func subtractReasons(reasons, known []schema.Reason) []schema.Reason {
	return slices.DeleteFunc(reasons, func(r schema.Reason) bool { return slices.Contains(known, r) })
}
