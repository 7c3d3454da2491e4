# Cases for promtool test rules. Each series has one sample a minute.
rule_files: [../../../../monitoring/alerts.yml]
tests:
  - name: mirrors
    interval: 1m
    input_series:
      - {series: 'weir_mirror_lag_seconds{job="b", instance="1", link="dr", topic="late"}', values: "0+60x30"}
      - {series: 'weir_mirror_lag_seconds{job="b", instance="2", link="dr", topic="late"}', values: "0+60x30"}
      - {series: 'weir_mirror_lag_seconds{job="b", instance="1", link="brief", topic="t"}', values: "0 90 90 0x27"}
      - {series: 'weir_mirror_stopped_partitions{job="b", instance="1", link="dr", topic="gap"}', values: "0x4 1x10 0x14"}
      - {series: 'weir_mirror_cutover_partitions{job="b", instance="1", link="dr", topic="t"}', values: "3x30"}
      - {series: 'weir_mirror_link_failing{job="b", instance="1", link="dr"}', values: "1x10 0x19"}
      - {series: 'weir_mirror_left_out_topics{job="b", instance="1", link="dr"}', values: "0x10 0x19"}
      - {series: 'weir_mirror_link_failing{job="b", instance="1", link="clash"}', values: "0x30"}
      - {series: 'weir_mirror_left_out_topics{job="b", instance="1", link="clash"}', values: "2x30"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, link) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="WeirMirrorLagging", link="dr"}', value: 1}
          - {labels: '{alertname="WeirMirrorStopped", link="dr"}', value: 1}
          - {labels: '{alertname="WeirMirrorIncomplete", link="dr"}', value: 1}
          - {labels: '{alertname="WeirMirrorIncomplete", link="clash"}', value: 1}
      - expr: count by (alertname, link) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="WeirMirrorLagging", link="dr"}', value: 1}
          - {labels: '{alertname="WeirMirrorCutoverUnfinished", link="dr"}', value: 1}
          - {labels: '{alertname="WeirMirrorIncomplete", link="clash"}', value: 1}
  - name: scrapes without names
    interval: 1m
    input_series:
      - {series: 'weir_metrics_names_hidden{job="b", instance="1", reason="no_login"}', values: "1x9"}
      - {series: 'weir_metrics_names_hidden{job="b", instance="2", reason="starting"}', values: "1x9"}
      - {series: 'weir_metrics_names_hidden{job="b", instance="3", reason="controller"}', values: "1x9"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="WeirMetricsNamesHidden", instance="1"}', value: 1}
  - name: retention
    interval: 1m
    input_series:
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="stalled", topic="t"}', values: "7200-60x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="stalled", topic="t"}', values: "597600+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="stalled", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="stalled", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="stalled"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="slow", topic="t"}', values: "7200-30x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="slow", topic="t"}', values: "597600+30x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="slow", topic="t"}', values: "90+1x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="slow", topic="t"}', values: "7+1x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="slow"}', values: "0x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="overtaken", topic="t"}', values: "0x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="overtaken", topic="t"}', values: "700000+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="overtaken", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="overtaken", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="overtaken"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="gaining", topic="t"}', values: "0x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="gaining", topic="t"}', values: "700000-60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="gaining", topic="t"}', values: "90000x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="gaining", topic="t"}', values: "7+100x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="gaining"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="finishing", topic="t"}', values: "7200-60x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="finishing", topic="t"}', values: "597600+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="finishing", topic="t"}', values: "50-1x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="finishing", topic="t"}', values: "7+1x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="finishing"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="unwritten", topic="t"}', values: "600+6x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="unwritten", topic="t"}', values: "6000+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="unwritten", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="unwritten", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="unwritten"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="early", topic="t"}', values: "3600-60x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="early", topic="t"}', values: "0+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="early", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="early", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="early"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="long", topic="t"}', values: "200000-60x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="long", topic="t"}', values: "900000+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="long", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="long", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="long"}', values: "1x30"}
      - {series: 'weir_consumergroup_retention_left_seconds{job="b", consumergroup="abandoned", topic="t"}', values: "7200-60x30"}
      - {series: 'weir_consumergroup_lag_seconds{job="b", consumergroup="abandoned", topic="t"}', values: "597600+60x30"}
      - {series: 'kafka_consumergroup_lag{job="b", consumergroup="abandoned", topic="t"}', values: "50x30"}
      - {series: 'kafka_consumergroup_current_offset{job="b", consumergroup="abandoned", topic="t"}', values: "7x30"}
      - {series: 'kafka_consumergroup_members{job="b", consumergroup="abandoned"}', values: "0x30"}
      - {series: 'weir_consumergroup_lost_records{job="b", consumergroup="abandoned", topic="t"}', values: "0x9 40x20"}
      - {series: 'weir_consumergroup_lost_records{job="b", consumergroup="overtaken", topic="t"}', values: "0x9 40x20"}
      - {series: 'weir_consumergroup_lost_records{job="b", consumergroup="early", topic="t"}', values: "0x9 1x20"}
      - {series: 'weir_consumergroup_lost_records{job="b", consumergroup="long", topic="t"}', values: "40x30"}
    promql_expr_test:
      - expr: count by (alertname, consumergroup) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="WeirConsumerLosingRecords", consumergroup="stalled"}', value: 1}
          - {labels: '{alertname="WeirConsumerLosingRecords", consumergroup="slow"}', value: 1}
          - {labels: '{alertname="WeirConsumerLosingRecords", consumergroup="overtaken"}', value: 1}
          - {labels: '{alertname="WeirConsumerLostRecords", consumergroup="overtaken"}', value: 1}
          - {labels: '{alertname="WeirIdleGroupsLosingRecords"}', value: 1}
    alert_rule_test:
      - alertname: WeirIdleGroupsLosingRecords
        eval_time: 25m
        exp_alerts:
          - exp_labels: {job: b, severity: info}
            exp_annotations:
              summary: "Retention may soon delete unread records of 1 groups that have been idle for a day."
              action: "Run weir doctor, which names them. Start the groups that are still needed, and delete the others."
  - name: racks
    interval: 1m
    input_series:
      - {series: 'weir_under_min_racks_partitions{job="b", instance="1"}', values: "0 4x3 0x15"}
      - {series: 'weir_under_min_racks_partitions{job="b", instance="2"}', values: "0 2x3 0x15"}
      - {series: 'weir_too_few_racks_partitions{job="b", instance="1"}', values: "1x20"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="WeirUnderMinRacks"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="WeirTooFewRacks"}', value: 1}]
  - name: backups
    interval: 1m
    input_series:
      - {series: 'weir_backup_interval_seconds{job="failing", instance="1"}', values: "300x40"}
      - {series: 'weir_backup_newest_point_age_seconds{job="failing", instance="1"}', values: "0+60x40"}
      - {series: 'weir_backup_interval_seconds{job="daily", instance="1"}', values: "86400x40"}
      - {series: 'weir_backup_newest_point_age_seconds{job="daily", instance="1"}', values: "86000+60x40"}
      - {series: 'weir_backup_held_points{job="daily", instance="1"}', values: "0x40"}
      - {series: 'weir_backup_held_points{job="emptied", instance="1"}', values: "0x20 1x20"}
      - {series: 'weir_backup_interval_seconds{job="dead", instance="1"}', values: "300x10 stale"}
      - {series: 'weir_backup_interval_seconds{job="moved", instance="1"}', values: "300x10 stale"}
      - {series: 'weir_backup_interval_seconds{job="moved", instance="2"}', values: "_x16 300x24"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="WeirBackupOld", job="failing"}', value: 1}
          - {labels: '{alertname="WeirBackupDown", job="dead"}', value: 1}
          - {labels: '{alertname="WeirBackupPointHeld", job="emptied"}', value: 1}
  - name: slow brokers, with a job for each case
    interval: 1m
    input_series:
      - {series: 'weir_follower_opinion{job="two", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="two", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="one", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="one", instance="2", follower="9", opinion="unknown"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="majority", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="majority", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="majority", instance="3", follower="9", opinion="normal"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="tie", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="tie", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="tie", instance="3", follower="9", opinion="normal"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="tie", instance="4", follower="9", opinion="normal"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="busy", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="busy", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="busy", instance="3", follower="9", opinion="busy"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="hot", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="hot", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="hot", instance="1", id="1"}', values: "2000000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="hot", instance="2", id="2"}', values: "2000000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="hot", instance="9", id="9"}', values: "9000000x5"}
      - {series: 'weir_follower_opinion{job="even", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="even", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="even", instance="1", id="1"}', values: "8000000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="even", instance="2", id="2"}', values: "8000000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="even", instance="9", id="9"}', values: "9000000x5"}
      - {series: 'weir_follower_opinion{job="quiet", instance="1", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_follower_opinion{job="quiet", instance="2", follower="9", opinion="slow"}', values: "1x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="quiet", instance="1", id="1"}', values: "1000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="quiet", instance="2", id="2"}', values: "1000x5"}
      - {series: 'weir_broker_peak_bytes_per_second{job="quiet", instance="9", id="9"}', values: "900000x5"}
    promql_expr_test:
      - expr: count by (alertname, job, follower) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="WeirBrokerSlow", job="two", follower="9"}', value: 1}
          - {labels: '{alertname="WeirBrokerSlow", job="majority", follower="9"}', value: 1}
          - {labels: '{alertname="WeirBrokerSlow", job="even", follower="9"}', value: 1}
          - {labels: '{alertname="WeirBrokerSlow", job="quiet", follower="9"}', value: 1}
  - name: drains
    interval: 1m
    input_series:
      - {series: 'weir_broker_drained{job="restarted", instance="1", id="1"}', values: "1x100 stale _x5 1x300"}
      - {series: 'weir_broker_drained{job="restarted", instance="2", id="2"}', values: "0x400"}
      - {series: 'weir_broker_drained{job="returned", instance="1", id="1"}', values: "1x365 0x35"}
      - {series: 'weir_broker_drained_lag_records{job="restarted", instance="1", id="1"}', values: "0x100 stale _x5 0x300"}
      - {series: 'weir_broker_drained_lag_records{job="returned", instance="1", id="1"}', values: "0x400"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5h, exp_samples: []}
      - expr: count by (alertname, job, id) (ALERTS{alertstate="firing"})
        eval_time: 6h10m
        exp_samples: [{labels: '{alertname="WeirBrokerDrained", job="restarted", id="1"}', value: 1}]
  - name: the lag of drained brokers
    interval: 30s
    input_series:
      - {series: 'weir_broker_drained_lag_records{job="growing", id="3"}', values: "0+1000x20"}
      - {series: 'weir_broker_drained_lag_records{job="shrinking", id="3"}', values: "40000-1000x20"}
      - {series: 'weir_broker_drained_lag_records{job="congested", id="3"}', values: "500x17 stale"}
      - {series: 'weir_broker_drained_lag_records{job="bursts", id="3"}', values: "0x15 9000 9000 0 9000x2"}
      - {series: 'weir_broker_drained{job="congested", id="3"}', values: "1x20"}
      - {series: 'weir_broker_drained{job="unknown", id="3"}', values: "1x20"}
      - {series: 'weir_broker_drained{job="in service", id="3"}', values: "0x20"}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertstate="firing", alertname="WeirDrainedBrokerLagUnknown"})
        eval_time: 10m
        exp_samples: [{labels: '{job="unknown"}', value: 1}]
    alert_rule_test:
      - alertname: WeirDrainedBrokerBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: growing, id: "3", severity: warning}
            exp_annotations:
              summary: "Drained broker 3 is 20k records behind, and is not catching up. If another broker fails, writes can stop until it has caught up."
              action: &behind "Stop no other broker. Repair this one, slow the producers down, or move its replicas. weir doctor estimates what a failure would cost."
          - exp_labels: {job: shrinking, id: "3", severity: warning}
            exp_annotations:
              summary: "Drained broker 3 is 20k records behind, and needs about 10m 0s to catch up. If another broker fails, writes can stop until it has caught up."
              action: *behind
          - exp_labels: {job: congested, id: "3", severity: warning}
            exp_annotations:
              summary: "Drained broker 3 is 500 records behind, and is not catching up. If another broker fails, writes can stop until it has caught up."
              action: *behind
  - name: disks
    interval: 1m
    input_series:
      - {series: 'weir_disk_size_bytes{instance="1", dir="/low"}', values: "1000x40"}
      - {series: 'weir_disk_free_bytes{instance="1", dir="/low"}', values: "100x25 500x14"}
      - {series: 'weir_disk_size_bytes{instance="1", dir="/dip"}', values: "1000x40"}
      - {series: 'weir_disk_free_bytes{instance="1", dir="/dip"}', values: "200x17 100 100 100 200x19"}
      - {series: 'weir_disk_full_in_seconds{instance="1", dir="/slow"}', values: "90000x9 stale 90000x8 stale 90000x4 stale"}
      - {series: 'weir_disk_full_in_seconds{instance="1", dir="/fast"}', values: "_x15 600x4 stale 600 stale"}
      - {series: 'weir_disk_full_in_seconds{instance="1", dir="/once"}', values: "_x18 600 stale"}
      - {series: 'weir_disk_refused_topics{instance="1", dir="/refusing"}', values: "0x17 1x5 0x16"}
      - {series: 'weir_disk_refused_topics{instance="1", dir="/briefly"}', values: "0x19 1 0x19"}
    promql_expr_test:
      - expr: count by (alertname, dir) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="WeirDiskSpaceLow", dir="/low"}', value: 1}
          - {labels: '{alertname="WeirDiskFillingUp", dir="/slow"}', value: 1}
          - {labels: '{alertname="WeirDiskFullSoon", dir="/fast"}', value: 1}
          - {labels: '{alertname="WeirDiskRefusesTopics", dir="/refusing"}', value: 1}
      - {expr: 'ALERTS', eval_time: 35m, exp_samples: []}
    alert_rule_test:
      - alertname: WeirDiskFullSoon
        eval_time: 16m
        exp_alerts:
          - exp_labels: {instance: "1", dir: /fast, severity: critical}
            exp_annotations:
              summary: "The disk of /fast on 1 will be full in 10m 0s."
              action: "Run weir doctor, and limit the writer that it names. Then make room (docs/operate/troubleshooting.md)."
