// Package agreement has only tests. They show that the console previews each change as its command does, and that the
// commands, the console, the doctor and automatic balancing judge a move alike.
package agreement
