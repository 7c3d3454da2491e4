package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/ops/cli"
)

func TestRepeatEndsOnlyForAnotherClusterOrWriter(t *testing.T) {
	for _, fatal := range []error{backup.ErrOtherCluster, backup.ErrLocked} {
		synctest.Test(t, func(t *testing.T) {
			results := []error{nil, errors.New("no space"), errIncomplete, errExpiry, fatal}
			var out strings.Builder
			var minutes []float64
			began := time.Now()
			err := repeat(t.Context(), &cli.Env{Stderr: &out}, time.Hour, func(context.Context) error {
				minutes = append(minutes, time.Since(began).Minutes())
				return results[len(minutes)-1]
			})
			reported := strings.Contains(out.String(), "no space")
			if !errors.Is(err, fatal) || fmt.Sprint(minutes) != "[0 60 61 121 181]" || !reported {
				t.Errorf("ran at %v, printed %q, and returned %v", minutes, &out, err)
			}
		})
	}
}

func TestIncompletePointDoesNotResetTheAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &metrics{newest: time.Now()}
		m.notePoint(backup.Summary{Time: time.Now().Add(-time.Minute)})
		m.notePoint(backup.Summary{Time: time.Now(), Incomplete: true})
		if text := m.format(); !strings.Contains(text, "\nweir_backup_newest_point_age_seconds 60\n") {
			t.Error(text)
		}
	})
}
