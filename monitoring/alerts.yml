# Prometheus alert rules for Weir; see docs/operate/monitoring.md. They take one scrape job to be one cluster.
groups:
  - name: weir
    rules:
      - alert: WeirNodeDown
        expr: up == 0 and on (job) last_over_time(weir_quorum_has_leader[1d])
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."
          action: "Check the process and its host, read the last lines of its log, and start it again."
      - alert: WeirNoQuorumLeader
        expr: weir_quorum_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no contact with a leader of the metadata quorum."
          action: "Bring back a majority of the controllers, or repair the network between them and this node."
      - alert: WeirPartitionsOffline
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions have no leader."
          action: "Run weir doctor to see which brokers hold their replicas, and start those brokers."
      - alert: WeirUnderMinISR
        expr: sum by (job, topic) (kafka_cluster_partition_underminisr) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.topic }} are below min.insync.replicas and refuse writes."
          action: "Bring back the brokers that kafka-topics --describe --under-min-isr-partitions shows outside the ISR."
      - alert: WeirUnderMinRacks
        expr: sum by (job) (weir_under_min_racks_partitions) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions are in sync in fewer racks than weir.min.insync.racks."
          action: "Bring the missing site back. Until it is in sync, new records are in too few sites, or writes are refused."
      - alert: WeirTooFewRacks
        expr: sum by (job) (weir_too_few_racks_partitions) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The replicas of {{ $value }} partitions span fewer racks than weir.min.insync.racks."
          action: "Run weir doctor, which prints the reassignment that adds replicas in other sites."
      - alert: WeirUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} partitions have a replica out of sync."
          action: "Stop no further broker. Run weir doctor, which tells a drained broker from one whose disk or network is behind."
      # The rule of weir doctor: two leaders or more find it slow, fewer find it normal, and its traffic is no excuse.
      - alert: WeirBrokerSlow
        expr: >-
          count by (job, follower) (weir_follower_opinion{opinion="slow"}) >= 2
          unless count by (job, follower) (weir_follower_opinion{opinion="normal"})
            >= count by (job, follower) (weir_follower_opinion{opinion="slow"})
          unless on (job, follower) weir_follower_opinion{opinion="busy"}
          unless max by (job, follower) (label_replace(weir_broker_peak_bytes_per_second >= 4 * 2^20, "follower", "$1", "id", "(.+)"))
            >= 2 * quantile by (job, follower) (0.5,
              weir_follower_opinion{opinion="slow"} * on (job, instance) group_left weir_broker_peak_bytes_per_second)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} leaders find broker {{ $labels.follower }} much slower than their other followers."
          action: "Run weir doctor for the likely cause, and for whether to drain the broker so that clients do not wait for it."
      # last_over_time keeps a restart of the broker from resetting the six hours.
      - alert: WeirBrokerDrained
        expr: min by (job, id) (last_over_time(weir_broker_drained[15m])) == 1
        for: 6h
        labels:
          severity: info
        annotations:
          summary: "Broker {{ $labels.id }} has been drained for over six hours, so new records have one copy fewer."
          action: "Repair or replace it. weir doctor prints the command that returns it to service."
      # last_over_time bridges scrapes in which a congested broker cannot reach its leaders in time.
      - alert: WeirDrainedBrokerBehind
        expr: max by (job, id) (last_over_time(weir_broker_drained_lag_records[5m])) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: >-
            Drained broker {{ $labels.id }} is {{ humanize $value }} records behind
            {{- $lag := printf "weir_broker_drained_lag_records{job=%q, id=%q}" $labels.job $labels.id }}
            {{- with printf "deriv(%s[2m]) >= 0" $lag | query }}, and is not catching up{{ end }}
            {{- with printf "ceil(%[1]s / -(deriv(%[1]s[2m]) < 0))" $lag | query }}, and needs about
            {{ . | first | value | humanizeDuration }} to catch up{{ end }}.
            If another broker fails, writes can stop until it has caught up.
          action: "Stop no other broker. Repair this one, slow the producers down, or move its replicas. weir doctor estimates what a failure would cost."
      - alert: WeirDrainedBrokerLagUnknown
        expr: weir_broker_drained == 1 unless on (job, id) last_over_time(weir_broker_drained_lag_records[5m])
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Drained broker {{ $labels.id }} does not report whether it keeps up with its leaders."
          action: "Stop no other broker. Run weir doctor, and check this broker's disks and its connections to the others."
      - alert: WeirBrokerFenced
        expr: max by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} brokers are fenced."
          action: "Run weir doctor for the cause, and unregister a broker that is permanently gone."
      - alert: WeirUncleanElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "A leader was elected that may lack acknowledged records."
          action: "Find the partition in the log of the controller, and save its truncated records within seven days (docs/operate/recovery.md)."
      - alert: WeirLogDirectoryOffline
        expr: kafka_log_logmanager_logdirectoryoffline == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.logDirectory }} on {{ $labels.instance }} is offline."
          action: "Repair or replace the disk, then restart the node."
      - alert: WeirDiskFault
        expr: weir_disk_fault == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} is {{ $labels.fault }}."
          action: "Free space or repair the disk; the broker returns to service by itself (docs/operate/failures.md)."
      - alert: WeirDiskSpaceLow
        expr: 100 * weir_disk_free_bytes / weir_disk_size_bytes < 15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The disk of {{ $labels.dir }} on {{ $labels.instance }} has only {{ printf "%.0f" $value }} % free.'
          action: "Run weir doctor, which names the topics that have grown. Enlarge the disk, or move replicas away."
      # In both rules, last_over_time bridges scrapes in which the forecast is absent.
      - alert: WeirDiskFillingUp
        expr: last_over_time(weir_disk_full_in_seconds[5m])
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}."
          action: "Run weir doctor, which names the topics that fill it and their writers. Limit those, or make room."
      # The count keeps the forecast of a single scrape from paging.
      - alert: WeirDiskFullSoon
        expr: last_over_time(weir_disk_full_in_seconds[5m]) < 4 * 3600 and count_over_time(weir_disk_full_in_seconds[5m]) > 1
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}."
          action: "Run weir doctor, and limit the writer that it names. Then make room (docs/operate/troubleshooting.md)."
      - alert: WeirDiskRefusesTopics
        expr: weir_disk_refused_topics > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.dir }} on {{ $labels.instance }} is nearly full, and refuses the topics that are filling it."
          action: "Run weir doctor, which names them. Limit their writers, and make room (docs/operate/troubleshooting.md)."
      - alert: WeirDamagedSegments
        expr: weir_log_damaged_segments > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged segments that it has not repaired."
          action: "Check that another replica is in sync, or else repair the segment by hand (docs/operate/recovery.md)."
      - alert: WeirCompactionStopped
        expr: kafka_log_logcleanermanager_uncleanable_partitions_count > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has given up compacting {{ $value }} partitions."
          action: "Find the partition and the cause in the log of the broker before its disk fills up."
      - alert: WeirUploadsLate
        expr: weir_remote_upload_wait_seconds > 15 * 60
        labels:
          severity: warning
        annotations:
          summary: "A segment of {{ $labels.topic }} on {{ $labels.instance }} has waited for over 15 minutes for its upload."
          action: "Run weir doctor for the cause, and remove it before the disks fill up (docs/operate/tiering.md)."
      - alert: WeirRemoteReadsFail
        expr: increase(kafka_server_brokertopicmetrics_remotefetcherrors_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps failing to read {{ $labels.topic }} from remote storage."
          action: "Run weir doctor, which tells a failing store from a damaged segment."
      - alert: WeirMirrorStopped
        expr: sum by (job, link, topic) (weir_mirror_stopped_partitions) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions of the mirror {{ $labels.topic }} are no longer copied."
          action: "Run weir mirror --describe for the cause (docs/operate/mirroring.md)."
      - alert: WeirMirrorLagging
        expr: max by (job, link) (weir_mirror_lag_seconds) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The link {{ $labels.link }} is {{ $value }} seconds behind its source."
          action: "Run weir doctor, which tells an unreachable source from a slow or paused link."
      - alert: WeirMirrorIncomplete
        expr: max by (job, link) (weir_mirror_link_failing + weir_mirror_left_out_topics) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The link {{ $labels.link }} does not copy all the topics, configs, groups or ACLs that it selects."
          action: "Run weir mirror --describe, and remove the problems that it lists."
      - alert: WeirMirrorCutoverUnfinished
        expr: sum by (job, link) (weir_mirror_cutover_partitions) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A promotion, failover or reversal of the link {{ $labels.link }} is unfinished."
          action: "Run weir doctor, which prints the command that finishes it."
      - alert: WeirHangingTransaction
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A hanging transaction blocks read_committed consumers of {{ $value }} partitions on {{ $labels.instance }}."
          action: "Find it with kafka-transactions find-hanging, and end it with kafka-transactions abort."
      - alert: WeirClockInDoubt
        expr: weir_clock_deletion_suspended == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} holds back deletion by time: its wall clock has jumped or differs from a controller's."
          action: "Run weir doctor, and correct the clock that is wrong before the disks fill up. No restart is needed."
      - alert: WeirCertificateExpiring
        expr: weir_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "A certificate in the {{ $labels.store }} of {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days."
          action: "Replace the file of the store; the node reloads it without a restart."
      - alert: WeirFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) weir_quorum_has_leader
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses over 90 % of its file descriptors."
          action: "Look for a client that leaks connections, or raise the limit and restart the node."
      - alert: WeirLimitReached
        expr: increase(weir_limit_reached_total[5m]) > 0 or weir_limit_used / weir_limit_max >= 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Clients keep the limit {{ $labels.limit }} of {{ $labels.instance }} full or nearly full."
          action: "Run weir doctor, or search the node's log for 'a limit is reached'. Both name the client and the setting."
      - alert: WeirConsumerStalled
        expr: >-
          kafka_consumergroup_lag > 100
          and changes(kafka_consumergroup_current_offset[10m]) == 0
          and on (job, consumergroup) kafka_consumergroup_members > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Group {{ $labels.consumergroup }} has members but makes no progress in {{ $labels.topic }}-{{ $labels.partition }}."
          action: "Find the member that owns the partition with kafka-consumer-groups --describe, and read its log."
      # Both rules apply in the last quarter of a record's life, and at most in its last day.
      - alert: WeirConsumerLosingRecords
        expr: >-
          min by (job, consumergroup, topic) (
            weir_consumergroup_retention_left_seconds < 86400
            and 3 * weir_consumergroup_retention_left_seconds < weir_consumergroup_lag_seconds
            unless delta(weir_consumergroup_retention_left_seconds[10m]) > 0
            unless delta(weir_consumergroup_lag_seconds[10m]) < 0
            unless kafka_consumergroup_lag + deriv(kafka_consumergroup_lag[10m]) * weir_consumergroup_retention_left_seconds < 0
          )
          and on (job, consumergroup) (
            max_over_time(kafka_consumergroup_members[1d]) > 0 or changes(kafka_consumergroup_current_offset[1d]) > 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Retention may delete records of {{ $labels.topic }} that group {{ $labels.consumergroup }} has not read, in {{ $value | humanizeDuration }}."
          action: "Run weir doctor, which prints a command that keeps the records longer. Then start or speed up the group's consumers."
      # A single offset is often the marker that ends a transaction.
      - alert: WeirConsumerLostRecords
        expr: >-
          sum by (job, consumergroup, topic) (
            weir_consumergroup_lost_records > 1 and delta(weir_consumergroup_lost_records[1d]) > 0
          )
          and on (job, consumergroup) (
            max_over_time(kafka_consumergroup_members[1d]) > 0 or changes(kafka_consumergroup_current_offset[1d]) > 0
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} records of {{ $labels.topic }} were deleted before group {{ $labels.consumergroup }} had read them."
          action: "Run weir doctor before the group starts again. It prints the command that keeps the group from skipping the remaining records too."
      # Many idle groups are abandoned, so they share one alert.
      - alert: WeirIdleGroupsLosingRecords
        expr: >-
          count by (job) (count by (job, consumergroup) (
            weir_consumergroup_retention_left_seconds < 86400
            and 3 * weir_consumergroup_retention_left_seconds < weir_consumergroup_lag_seconds
            unless delta(weir_consumergroup_retention_left_seconds[10m]) > 0
            unless on (job, consumergroup) (
              max_over_time(kafka_consumergroup_members[1d]) > 0 or changes(kafka_consumergroup_current_offset[1d]) > 0
            )
          ))
        for: 5m
        labels:
          severity: info
        annotations:
          summary: "Retention may soon delete unread records of {{ $value }} groups that have been idle for a day."
          action: "Run weir doctor, which names them. Start the groups that are still needed, and delete the others."
      - alert: WeirConsumerLagUnknown
        expr: sum by (job, instance) (weir_consumergroup_lag_unknown_partitions) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot compute the lag of {{ $value }} committed offsets."
          action: "Check that the partitions have leaders, that this broker reaches them, and that its principal may describe the topics."
      - alert: WeirSchemaRegistryImpaired
        expr: weir_registry_healthy == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The schema registry of {{ $labels.instance }} cannot read or write its schemas."
          action: "Run weir doctor, which names the cause."
      - alert: WeirBackupOld
        expr: weir_backup_newest_point_age_seconds > 2 * weir_backup_interval_seconds
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "The backup {{ $labels.instance }} has no complete point from the last {{ $value | humanizeDuration }}."
          action: "Read the output of weir backup, which names what fails. If its runs are only slow, raise --rate or --every."
      # Give each backup a scrape job of its own, because its instance changes when a pod is replaced.
      - alert: WeirBackupDown
        expr: count by (job) (last_over_time(weir_backup_interval_seconds[1d])) unless on (job) weir_backup_interval_seconds
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The backup of the job {{ $labels.job }} does not respond to scrapes."
          action: "Read the last lines that weir backup printed, and start it again."
      - alert: WeirBackupPointHeld
        expr: weir_backup_held_points > 0
        labels:
          severity: warning
        annotations:
          summary: "The backup {{ $labels.instance }} holds a point, because the cluster has since lost most of its records."
          action: "Restore what is missing. If the deletion was intended, restart weir backup with --allow-shrink until the point is gone."
      - alert: WeirMetricsOmitted
        expr: weir_metrics_omitted > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} leaves {{ $value }} {{ $labels.kind }} out of its metrics."
          action: "Raise weir.metrics.offsets.limit, or delete unused groups and topics."
      - alert: WeirMetricsNamesHidden
        expr: weir_metrics_names_hidden{reason="no_login"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is scraped without a login, so alerts on topics and groups cannot fire."
          action: "Give Prometheus a user with Describe on the cluster; see Authentication, in docs/operate/monitoring.md."
