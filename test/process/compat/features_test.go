package compat

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// A feature is a kind of stored data beyond the common fixtures. write stores it with the release's binary. Each use
// goes on from there, and must observe at least what it observed with that binary (NAME.txt).
type feature struct {
	name  string
	write func(r release, t *testing.T, binary string)
	uses  map[string]use
}

var format3Features = []feature{
	{"bucket", release.writeBucket, map[string]use{"tiered": release.resumeTiering, "restored": release.restoreFromBucket}},
	{"link", release.writeLink, map[string]use{"promoted": release.resumeAndPromote, "failed-over": release.failOver}},
	{"export", release.writeExport, map[string]use{"converted-broker": release.convertBroker, "converted-controller": release.convertController}},
	{"profiles", release.writeProfiles, map[string]use{"profiles": release.useProfiles}},
	{"dead-letters", release.writeDeadLetter, map[string]use{"dead-letters": release.deliverDeadLetter}},
}

var format4Features = []feature{
	{"schemas", release.writeSchemas, map[string]use{"schemas": release.useSchemas}},
	{"schema-forms", release.writeSchemaForms, map[string]use{"schema-forms": release.useSchemaForms}},
	{"losses", release.writeLoss, map[string]use{"losses": release.addLoss}},
}

var format5Features = []feature{
	{"backups", release.writeBackups, map[string]use{
		"backup-rebuilt":   release.rebuildFromBackup,
		"backup-restored":  release.restoreIntoRunningCluster,
		"backup-continued": release.continueBackups,
	}},
	{"restores", release.writeUnfinishedRestores, map[string]use{
		"restore-finished": release.finishRestores,
		"restore-repeated": release.rebuildUnfinishedRestores,
	}},
	{"policies", release.writePolicies, map[string]use{"policies": release.enforcePolicies}},
}

var format6Features = []feature{
	{"resume-points", release.writeResumePoints, map[string]use{"resumed": release.recoverFromResumePoints}},
	{"floors", release.writeFloor, map[string]use{"floors": release.enforceFloor}},
	{"declarations", release.writeDeclarations, map[string]use{
		"declarations-kept": release.keepDeclarations,
		"export-applied":    release.applyExport,
	}},
}

var format7Features = []feature{
	{"drains", release.writeDrains, map[string]use{
		"drains":    release.keepAndEndDrains,
		"followers": release.listFollowerMetrics,
	}},
	{"moves", release.writeMoves, map[string]use{"moves": release.continueMoves}},
}

// featuresByFormat lists each feature under the format version that introduced it.
var featuresByFormat = [...][]feature{
	3: format3Features, 4: format4Features, 5: format5Features, 6: format6Features, 7: format7Features,
}

func (r release) features() []feature { return slices.Concat(featuresByFormat[:r.format+1]...) }

func (r release) introduces(f feature) bool {
	return slices.ContainsFunc(featuresByFormat[r.format], func(own feature) bool { return own.name == f.name })
}

type use func(r release, t *testing.T, binary string) facts

func TestReleasedFeaturesContinue(t *testing.T) {
	t.Parallel() // after any fixtures are generated
	for _, r := range releases {
		if !r.hasFormat3() {
			continue
		}
		if r.generating() {
			r.recordFeatures(t)
		}
		for _, feature := range r.features() {
			for name, observe := range feature.uses {
				t.Run(r.commit+"/"+name, func(t *testing.T) {
					if !r.introduces(feature) {
						r.skipVariantOfOldRelease(t)
					}
					t.Parallel()
					r.expectOffered(t, map[string]facts{name + ".txt": observe(r, t, testnode.Binary(t))})
				})
			}
		}
	}
}

func (r release) recordFeatures(t *testing.T) {
	binary := r.binary(t)
	for _, feature := range r.features() {
		if !t.Run("generate/"+feature.name, func(t *testing.T) { feature.write(r, t, binary) }) {
			continue
		}
		for name, observe := range feature.uses {
			t.Run("record/"+name, func(t *testing.T) { r.record(t, map[string]facts{name + ".txt": observe(r, t, binary)}) })
		}
	}
}

// mustRun returns the standard output of a command that has to exit with 0.
func mustRun(t *testing.T, binary string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

// runTool runs a command against the session's node.
func (s *session) runTool(command string, args ...string) string {
	s.t.Helper()
	return mustRun(s.t, s.cluster.binary, slices.Concat(strings.Fields(command), args, []string{"--bootstrap-server", s.node.Addr})...)
}

// addToolJSON runs a command, and adds the fields of its JSON output.
func (f *facts) addToolJSON(s *session, command string, args ...string) {
	s.t.Helper()
	command += " --output json"
	f.addJSON(s.t, command, s.runTool(command, args...))
}

// metricsWith lists the metrics that have a word in their names.
func (s *session) metricsWith(word string) facts {
	all := routesAndMetrics(s.t, s.node.Prop("weir.metrics.listener"))
	return slices.DeleteFunc(all, func(line string) bool { return !strings.Contains(line, word) })
}
