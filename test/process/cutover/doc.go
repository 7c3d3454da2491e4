// Package cutover tests weir mirror between two nodes of Weir. It needs only Go.
package cutover
