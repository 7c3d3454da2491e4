// Package plan decides what a link changes in this cluster, from the image and the source's responses. Package link sends the
// requests. A plan depends on no earlier one, so a broker that takes a link over needs no state.
//
//	topics.go    which topics to create and to grow
//	configs.go   which topic configs follow the source
//	offsets.go   which offsets to commit for a group
//	acls.go      which ACLs to add and remove, and in what order
//	coverage.go  whose topics, groups and transactional ids an ACL applies to
package plan
