package bench

import (
	"errors"
	"fmt"
	"io/fs"

	"weir/test/harness/testnode"
)

// backupResult names the file of `make bench-backup` in bench/results.
const backupResult = "backup"

type backupTask string

const (
	consumeTask backupTask = "kcat, discarding the records"
	diskTask    backupTask = "dd with fsync"
	copyTask    backupTask = "Backup"
	offlineTask backupTask = "Offline restore"
	runningTask backupTask = "Restore into a running node"
)

var backupTasks = []backupTask{consumeTask, diskTask, copyTask, offlineTask, runningTask}

// backupSize holds the rounds with one amount of data.
type backupSize struct {
	Bytes  int64                    `json:"bytes"`
	Rates  map[backupTask][]float64 `json:"mb_per_second"`
	PeakMB map[backupTask]float64   `json:"peak_mb"`
}

type backupFigures struct {
	Small          backupSize `json:"small"`
	Large          backupSize `json:"large"`
	IdlePartitions int        `json:"idle_partitions"`
	IdleSeconds    []float64  `json:"idle_seconds"`
}

// readBackupSection returns a section of the summary, or nothing if no run has been recorded.
func readBackupSection() (string, error) {
	var f struct {
		testnode.Source
		Machine testnode.Machine
		Figures struct{ Backup backupFigures }
	}
	err := testnode.ReadResult(backupResult, &f)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	const text = "\n## Backups\n\n" +
		"´make bench-backup´ measured one node and a directory on the same disk, with %s on %d cores (%s).\n%s"
	return fmt.Sprintf(text, f.Describe(), f.Machine.CPUs, f.Machine.CPU, f.Figures.Backup.render()), nil
}

func (f backupFigures) render() string {
	sizes := fmt.Sprintf("with %.2g / %.2g GB", float64(f.Small.Bytes)/gb, float64(f.Large.Bytes)/gb)
	lines := [][]string{{sizes, "MB/s", "peak memory in MB"}}
	for _, task := range backupTasks {
		lines = append(lines, []string{
			string(task),
			readable(median(f.Small.Rates[task])) + " / " + readable(median(f.Large.Rates[task])),
			readable(f.Small.PeakMB[task]) + " / " + readable(f.Large.PeakMB[task]),
		})
	}
	return fmt.Sprintf("%s\nA run over %s unchanged partitions takes %s s.\n",
		markdown(lines, 1), readable(float64(f.IdlePartitions)), readable(median(f.IdleSeconds)))
}
