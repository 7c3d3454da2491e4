// Package powercut cuts the power of real file systems so that chosen logs lose their tails, and checks what groups, transactions
// and the schema registry see afterwards. Run it with make test-powercut, which needs root, mkfs.ext4, mkfs.xfs, Java and the git history.
package powercut
