package compat

import (
	"bytes"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

// A feature is a kind of stored data beyond the common fixtures. write stores it with the release's binary. Each use
// goes on from there, and must observe at least what it observed with that binary (NAME.txt).
// It returns facts about the data, and none about the form of a command's output or the names of metrics.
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
	{"drains", release.writeDrains, map[string]use{"drains": release.keepAndEndDrains}},
	{"moves", release.writeMoves, map[string]use{"moves": release.continueMoves}},
}

var format8Features = []feature{
	{"boundaries", release.writeBoundaries, map[string]use{"boundaries": release.checkBoundaries}},
	{"topic-uses", release.writeTopicUses, map[string]use{"topic-uses": release.continueWatching}},
}

var format9Features = []feature{
	{"journals", release.writeJournals, map[string]use{
		"journal-killed":    release.openKilledJournal,
		"journal-power-cut": release.openJournalAfterPowerCut,
	}},
	{"requirements", release.writeRequirements, map[string]use{"requirements": release.enforceRequirements}},
}

// featuresByFormat lists each feature under the format version that introduced it.
var featuresByFormat = [...][]feature{
	3: format3Features, 4: format4Features, 5: format5Features, 6: format6Features, 7: format7Features,
	8: format8Features, 9: format9Features,
}

func (r release) features() []feature { return slices.Concat(featuresByFormat[:r.format+1]...) }

type use func(r release, t *testing.T, binary string) facts

func TestReleasedFeaturesContinue(t *testing.T) {
	t.Parallel() // after any fixtures are generated
	if *generate {
		lastRelease().recordFeatures(t)
	}
	for _, r := range releases {
		for _, feature := range r.features() {
			for name, observe := range feature.uses {
				t.Run(r.commit+"/"+name, func(t *testing.T) {
					r.skipVariantOfOldRelease(t)
					t.Parallel()
					r.expectFacts(t, name+".txt", observe(r, t, testnode.Binary(t)))
				})
			}
		}
	}
}

func (r release) recordFeatures(t *testing.T) {
	binary := released.Binary(t)
	for _, feature := range r.features() {
		if !t.Run("generate/"+feature.name, func(t *testing.T) { feature.write(r, t, binary) }) {
			continue
		}
		for name, observe := range feature.uses {
			t.Run("record/"+name, func(t *testing.T) {
				observed := observe(r, t, binary)
				slices.Sort(observed)
				r.writeLines(t, name+".txt", slices.Compact(observed))
			})
		}
	}
}

func (r release) expectFacts(t *testing.T, name string, got facts) {
	for _, line := range r.readLines(t, name) {
		if name == "restore-finished.txt" && !r.hasFormat6() && !strings.HasPrefix(line, unfinishedPrefix) {
			continue // see finishRestores
		}
		if !slices.Contains(got, line) {
			t.Errorf("%s: no longer found: %s", r.testdata(name), line)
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

// get returns the status and body of HOST:PORT/PATH.
func get(t *testing.T, target string) (status int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+target, nil)
	check(t, err)
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer res.Body.Close()
	raw, err := io.ReadAll(res.Body)
	check(t, err)
	return res.StatusCode, string(raw)
}
