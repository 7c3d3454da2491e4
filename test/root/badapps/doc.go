// Package badapps runs badly written applications, one after the other, against three nodes with logins and default
// limits. Each node has 512 MiB of memory, which the kernel enforces, 4,096 open files and a file system of 1 GiB.
//
// Each application has its own user, and must show that it has met its refusal or caused its load. The operator then
// does only what the manual says, so leaked producer ids and transactional ids stay to the end.
//
// Meanwhile a bystander of another user writes, opens a new producer every second, runs transactions, and commits in a
// group. It must get no error, lose nothing and never pause for over 2 s. No node may end.
//
//	make test-badapps                   needs root, mkfs.xfs and an idle machine
//	make test-badapps ONLY=topic-loop   runs only the applications that match
package badapps
