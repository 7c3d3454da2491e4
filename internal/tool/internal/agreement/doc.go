// Package agreement has only a test. It shows that the commands, the console, the doctor and automatic balancing judge
// a move alike.
package agreement
