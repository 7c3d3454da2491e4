// Package groupcli holds the flags and the output that the commands about groups share. The operations are in admin/group.
//
//	flags.go    which flags go together, which groups they mean
//	list.go     --list; connecting
//	view.go     tables of --describe, and their data for --output; columns.go prints them
//	csv.go      new offsets, and --export
//	delete.go   --delete; deleteoffsets.go: --delete-offsets
//	failure.go  how these tools fail
package groupcli
