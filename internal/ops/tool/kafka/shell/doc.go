// Package shell is the command kafka-metadata-shell: it shows the state of a cluster, as a file of its metadata log holds it, as
// folders and files.
//
//	shell.go     flags; one command, or a dialogue
//	load.go      a snapshot or the log, replayed into an image
//	tree.go      what stands where
//	describe.go  how brokers, partitions and so on are written
//	commands.go  cat, cd, find, ls, tree and the others
//	glob.go      paths with * ? and {a,b}
package shell
