// Package groupcli holds the flags and the output that the commands about groups share. The operations are in admin/group.
//
//	flags.go    which flags go together, which groups they mean
//	list.go     --list; connecting
//	view.go     tables of --describe, and their data for --output; columns.go prints them
//	target.go   --to-earliest and the like; resetfile.go: --from-file; when.go: dates in Java's forms
//	csv.go      new offsets, and --export
//	delete.go   --delete; deleteoffsets.go: --delete-offsets
//	failure.go  how these tools run and fail
package groupcli
