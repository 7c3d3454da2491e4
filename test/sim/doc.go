// Package sim runs a whole Weir cluster by seed, one step at a time: the same seed is the
// same run, to the byte. It is proof, not product: nothing imports it.
//
//	seed ─▶ Settings, dice
//	World: one clock, one queue of events
//	  node.go     a machine with a memfs that can lose power, and its process: broker.Start and Shutdown
//	  properties.go  its server.properties; scale.go: the sizes and times that have no key
//	  hooks.go    checks between the broker's parts; traffic.go: checks of requests between nodes
//	  network.go  lanes: what is sent on one arrives in order or not at all; a
//	              connection can be cut at any point, so an answer may be lost and its
//	              request be asked again; links can be slow, or cut in either direction
//	  conn.go     the connections that a broker dials; server.go: its listeners
//	  requests.go the requests of clients
//	  clients.go  producers, and consumers that read below the high watermark
//	  worker.go   in some runs: applications that read, transform and write in transactions,
//	              as members of a group (workergroup.go, workertxn.go)
//	  sink.go     one of them cannot repeat a transaction, like Flink's sink
//	  visitor.go  beside them, a consumer that commits bare offsets and is sometimes away
//	  shares.go   in other runs: a share group (sharer.go); deliveries.go and letters.go check its promises
//	  tasks.go    the scheduler, and the clock of a process
//	  faults.go   crashes, power cuts, network faults, pauses, failing disks, wall clock steps
//	  blackouts.go  power cuts of the whole cluster; disks.go: wiped and rolled-back disks
//	  flushing.go   which topics flush every record
//	  absentee.go   repeated power cuts, also just after failovers, with a machine that stays down or is restored
//	  voters.go   a single node, or voters that are added, removed or emptied
//	  deletions.go  DeleteRecords at any offset
//	  stall.go    coordinators deposed in the middle of a step
//	  check.go    what must hold after every step; meta.go: of the metadata log;
//	              outcomes.go: of transactions; offsets.go: of committed offsets
//	  losses.go   what still holds after a log has lost its tail (sharelosses.go, losslimits.go)
//	  elections.go  no election destroys committed records that a live replica holds
//	  balance.go  automatic balancing empties and refills a broker across controller failovers
//	  history.go  a node that meets another metadata history stops
//	  silence.go  silent nodes are replaced in time; pauses and slow links cause no verdict
//	  transfers.go  planned changes of leader lose no acknowledged record, and keep no refused one
//	  handover.go writes resume in time after a partial cut or a full disk
//	  slowdisk.go a slow disk hands over its own replicas and no others
//	  drains.go   manual drains amid faults, and a second broker's death; drainchecks.go: what a drain must achieve
//	  planneddrains.go  drains alone lose no record with acks=1
//	  sickness.go a slow broker is named, drained automatically and returned
//	  brieffaults.go  a leader that is paused or cut off loses no record with acks=1
//	  runaways.go   in every seventh seed, also of storage runs, one topic fills its disks, and only it is refused
//	  pipeline.go   no batch of a producer overtakes one that was refused
//	  progress.go every ISR becomes full under load; a standing fault changes it only a few times
//	  sites.go    every sixteenth seed spans sites, which fail too; sitelosses.go: the loss of one for good
//
// # Storage runs
//
// Even seeds run the real cleaner, retention, scrub, repair, moves and start-up checks on nodes with one or two log
// directories. Each draws a few topics and a few kinds of fault, which then overlap.
//
//	storagerun.go  the settings, the topics, and the progress that is required once faults end
//	writer.go      idempotent and transactional producers of keys and tombstones, and DeleteRecords
//	hazards.go     the faults, and the budget that keeps one complete replica; flips.go, backups.go, prefixes.go
//	volumes.go     dead disks, and kills between two file operations
//	space.go       full disks, in every kind of run, which stay full until a remedy has worked
//	tails.go       power cuts of the last complete replica
//	single.go      the hazards that one node survives alone
//	protection.go  protected topics, on nodes that restart with a shorter default retention
//	lostsettings.go  removed settings keep their records until a value is set, which then takes them all
//	files.go       differing files, and added or replaced brokers, delete nothing until somebody chooses that
//	arrivals.go    old timestamps: retention counts from the arrival, and takes every record in the end
//	forced.go      the elections that may need an operator
//	remedies.go    what the operator does; allowances.go limits that, and the runs that end early
//	model.go       what clients were promised
//	ledger.go      feeds the model, and checks offsets and acknowledgements after every step
//	served.go      compares what in-sync replicas serve with the model
//
// # Tiered runs
//
// Every sixteenth seed is a storage run with tiered topics, the real manager, archive and reader, and the real metadata topic.
//
//	tiersettings.go  the settings
//	bucket.go     the store: it fails, hangs, is slow, loses responses and applies requests late
//	copies.go     checks the metadata topic and the objects against each other and the model
//	tiers.go      what leaves a disk has a finished copy; epochs and producers survive a start from the remote tier
//	tierreads.go  reads and lookups by time through the handlers
//	tierrun.go    changes of settings, deletion of topics, and the progress that is required once faults end
//
// # Backups
//
// In every eleventh seed of the kinds above, the real backup runs again and again. Its lock is not simulated.
//
//	backupjob.go  its process, which is killed at random and has a failing bucket
//	points.go     reads each point as a restore does, and compares it with what was committed
//	lineage.go    all that was ever committed, also in tails that were lost later
//
// # Mirror runs
//
// Seeds from [FirstMirrorSeed] on run two clusters on one timeline, each with the faults of a storage run, real coordinators and
// real producer ids. The second mirrors the first with the real copier and link, and an operator runs the real cutover.
//
//	mirrorsettings.go  the settings and the cases that must occur
//	mirrorlink.go      faults between the clusters, and the API versions of old releases
//	mirrorstops.go     checks each stop that a broker reports
//	mirrorrun.go       the story, changes of the source's topics, and the progress that is required once faults end
//	operator.go        promote, failover and reverse, also killed midway or run twice; pauses and accepted gaps
//	publishers.go      producers whose ids collide, transactions over several partitions, and writes that a mirror must refuse
//	mirrormodel.go     compares each committed batch with the source's model, and requires a reason for each stop
//	branches.go        the histories of a source with unclean elections
//	mirrortails.go     lost tails in either cluster
//	reversal.go        what a reversal drops and keeps
//	mirroroffsets.go   a consumer, and the offsets that the link copies
//
// # What stands in for the product
//
// A node is the real broker. Its goroutines start and wait through package clock, so they run here as coroutines, one at a time.
// Only network.Server is replaced, because it waits in the kernel. The operator's requests go straight to the controller.
// Changes of voters go straight to the metadata log.
// A voter's metadata is emptied only in a static quorum whose other voters have joined, and is never rolled back.
// In a storage run, producers write their own transaction markers.
//
// # Running
//
// The tests choose their seeds so that rare kinds of run get a fair share (kinds_test.go), and -v prints the counts.
// With -only, they search a plain range of seeds instead.
//
//	go test ./test/sim                                        200 fixed seeds
//	go test ./test/sim -v -run 'TestSeeds$' -from 1 -seeds 500  500 seeds; lists all that fail
//	go test ./test/sim -v -run 'TestSeeds$' -only Damage:true   the seeds with such settings
//	go test ./test/sim -v -run 'TestSeeds$' -only Tiered:true -seeds 160000  10,000 tiered seeds
//	go test ./test/sim -v -run 'TestSeed$' -seed 77           one seed, with its log
//	make sim                                                      2,000 seeds and how often what happened
//	make sim-mirror                                               5,000 seeds with two clusters
//	make sim-mutations                                            plants the bugs of mutations.txt and finds them
package sim
