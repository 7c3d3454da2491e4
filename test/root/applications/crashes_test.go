package applications

import "weir/test/harness/testnode"

// killActiveController restarts the node only when the applications have gone on without it.
func (r *rig) killActiveController() {
	r.electPreferredLeaders() // so that it leads partitions too
	m := r.activeController()
	m.Kill(r)
	r.expectNewOutput()
	r.start(m)
}

// crashAll stops the nodes at the same moment, so that none takes over, and restarts them after crash has killed them.
func (r *rig) crashAll(crash func(machine)) {
	for _, m := range r.machines {
		m.Pause(r)
	}
	for _, m := range r.machines {
		crash(m)
	}
	r.start(r.machines...)
}

func (r *rig) killAll() {
	r.crashAll(func(m machine) { m.Kill(r) })
}

// killContainers mounts the overlay again, as a container engine does at a restart.
func (r *rig) killContainers() {
	r.crashAll(func(m machine) {
		m.Kill(r)
		r.check(testnode.RunShell(`umount "$1"`, m.LogDirs[0]))
		r.mountOverlay(m)
	})
}

// cutPowerAfterSync loses no byte, but the nodes cannot know that.
func (r *rig) cutPowerAfterSync() {
	r.crashAll(func(m machine) {
		for _, disk := range m.disks {
			disk.WriteBack(r)
			disk.LosePower(r)
		}
		m.Kill(r)
		for _, disk := range m.disks {
			disk.Remount(r)
		}
	})
}

// killStreams makes Streams rebuild its count from the changelog, and resume from its committed offsets.
func (r *rig) killStreams() {
	streams := r.programs["streams"]
	streams.kill()
	r.check(streams.start())
}
