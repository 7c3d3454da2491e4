package format

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// PlanFile, in the metadata directory, names the plan by which a broker's logs were restored from a backup.
const PlanFile = "weir-restore-plan"

// RestoringFile is the name of the metadata directory's meta.properties during a restore.
const RestoringFile = checkpoint.MetaFile + ".restoring"

const planPrefix = "backup-"

// CheckRestore refuses a directory of an unfinished restore. If it were formatted, the node would serve partial logs.
func CheckRestore(fsys vfs.FS, dir string) error {
	_, err := fsys.Stat(filepath.Join(dir, RestoringFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return refuse("the restore into %s is unfinished; run the same weir restore command again, "+
		"or empty all of the node's directories to abandon it", dir)
}

// NamePlan returns the origin of a cluster that is restored from a backup.
func NamePlan(id uuid.UUID) image.Origin { return image.Origin(planPrefix + id.String()) }

// WritePlan durably stores a broker's plan.
func WritePlan(fsys vfs.FS, metadataDir string, plan image.Origin) error {
	return vfs.WriteFileAtomic(fsys, filepath.Join(metadataDir, PlanFile), []byte(plan+"\n"))
}

// ReadPlan returns "" for a broker that was not restored from a backup.
func ReadPlan(fsys vfs.FS, metadataDir string) (image.Origin, error) {
	text, err := vfs.ReadFile(fsys, filepath.Join(metadataDir, PlanFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return image.Origin(strings.TrimSpace(string(text))), err
}

// CheckPlan refuses the first registration of a broker that lacks the logs which its restored cluster counts on.
// It could otherwise lead their partitions without the records.
func CheckPlan(img *image.Image, broker int32, own image.Origin) error {
	const advice = "empty and format its directories, " +
		"and run the same weir restore command as on the other nodes, with the same release"
	cluster := img.Configs(image.ResourceBroker, "")[config.KeyAdoptedExport]
	isRestored := strings.HasPrefix(cluster, planPrefix)
	_, registered := img.Broker(broker)
	switch {
	case registered || string(own) == cluster:
		return nil
	case own != "" && isRestored:
		return fmt.Errorf("this broker was restored with plan %.60q, but the controllers with %.60q; %s",
			own, cluster, advice)
	case own != "":
		return fmt.Errorf("this broker was restored with plan %.60q, but its controllers were not; "+
			"weir restore must run on every node of a new cluster before that node starts", own)
	case isRestored && isAwaited(img, broker):
		return fmt.Errorf("the cluster was restored with plan %.60q, but this broker was not; %s", cluster, advice)
	}
	return nil
}

// isAwaited reports whether a broker has a replica that it has never placed in a directory.
func isAwaited(img *image.Image, broker int32) bool {
	for _, p := range img.PartitionsOn(broker) {
		if p.Directory(broker) == uuid.DirMigrating {
			return true
		}
	}
	return false
}
