// Package fixes follows the commands that the doctor prints: it causes a fault on real nodes, runs the command, and checks that
// the fault is gone and that nothing else is lost. Run it with make test-fixes.
//
// The rig is test/harness/advice. Quicker cases use it in internal/ops/admin/doctor and test/process/cluster.
package fixes
