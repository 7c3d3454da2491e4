// Package tier is the core of tiered storage (KIP-405): what __remote_log_metadata says about the remote segments of a
// partition, and what to copy and delete.
//
// A Catalog applies the records of that topic and returns an immutable View for each partition. Segments of different
// leaders overlap, and after an unclean election some hold records that the log no longer has. So every lookup takes the
// replica's leader epochs, and a segment counts only as far as it agrees with them.
package tier
