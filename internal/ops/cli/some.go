package cli

import "fmt"

// Some names the first items of a list, and counts the others.
func Some[T any](list []T) string {
	const shown = 4
	if len(list) <= shown {
		return Join(list, ", ")
	}
	return fmt.Sprintf("%s, and %d more", Join(list[:shown], ", "), len(list)-shown)
}

// Plural returns the form of a regular noun that goes with the number n.
func Plural[N ~int | ~int8 | ~int16 | ~int32 | ~int64](n N, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// Count returns a number with its noun: 1 topic, 2 topics.
func Count[N ~int | ~int8 | ~int16 | ~int32 | ~int64](n N, noun string) string {
	return fmt.Sprint(n, " ", Plural(n, noun))
}

// NameBrokers returns "broker 1" or "brokers 1, 2".
func NameBrokers(ids []int32) string { return Plural(len(ids), "broker") + " " + Join(ids, ", ") }
