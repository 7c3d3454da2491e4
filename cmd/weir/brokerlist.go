package main

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/ops/cli"
)

// brokerList is a flag or an argument with node ids, which commas or spaces separate.
type brokerList []int32

func (l *brokerList) String() string { return cli.Join(*l, ",") }

func (l *brokerList) Type() string { return "brokers" }

// Set appends ids. An empty item is an error, because it may be an unset shell variable.
func (l *brokerList) Set(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		words := strings.Fields(item)
		if len(words) == 0 {
			words = []string{item}
		}
		for _, word := range words {
			id, err := strconv.ParseInt(word, 10, 32)
			if err != nil || id < 0 {
				return fmt.Errorf("%.100q is not a node id; write several as 1,2,3", word)
			}
			*l = append(*l, int32(id))
		}
	}
	return nil
}
