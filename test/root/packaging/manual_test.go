package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The packages are unpacked, not installed, because minimal systems tell their package manager to leave out the documentation.
func TestManualInPackages(t *testing.T) {
	needsSandbox(t)
	dir := newDir(t)
	local.run(t, "dpkg", "-x", artifact(t, "*.deb"), dir)
	checkManual(t, dir+"/usr/share/doc/weir")
	checkShellSupport(t, dir+"/usr/share")
	listed := local.run(t, "rpm", "-qlp", artifact(t, "*.rpm"))
	wantText(t, listed, "/usr/share/doc/weir/packaging/config/single.properties")
	wantText(t, listed, "/usr/share/man/man1/weir.1.gz")
	wantText(t, listed, "/usr/share/zsh/site-functions/_weir")
}

func checkManual(t *testing.T, dir string) {
	t.Helper()
	if needsSources := regexp.MustCompile(`go run|make \w+|clone`).FindString(read(t, dir+"/README.md")); needsSources != "" {
		t.Errorf("the packaged README says %q", needsSources)
	}
	link, checked := regexp.MustCompile(`]\(([^):#\s]+)[)#]`), 0
	for page := range strings.SplitSeq(local.run(t, "find", dir, "-name", "*.md"), "\n") {
		for _, match := range link.FindAllStringSubmatch(read(t, page), -1) {
			checked++
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), match[1])); err != nil {
				t.Errorf("%s has a dead link: %v", page, err)
			}
		}
	}
	if checked == 0 {
		t.Error("the manual has no links")
	}
}

func checkShellSupport(t *testing.T, share string) {
	t.Helper()
	wantText(t, local.run(t, "bash", "-ec", `. "$0"; complete -p weir`, share+"/bash-completion/completions/weir"), "__start_weir")
	wantText(t, local.sh(t, `head -n 1 "$1"/zsh/*/_weir`, share), "#compdef weir")
	wantText(t, read(t, share+"/fish/vendor_completions.d/weir.fish"), "complete -c weir")
	for _, page := range []string{"weir", "weir-server"} {
		wantText(t, local.sh(t, `zcat -f "$1"/man/man1/"$2".1*`, share, page), ".TH ")
	}
}
