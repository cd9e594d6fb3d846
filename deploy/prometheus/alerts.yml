# Alerts on the brokers of mon themselves. Prometheus reads them through `rule_files`, and needs a scrape job named `mon`.
groups:
  - name: mon
    rules:
      - alert: MonBrokerDown
        expr: up{job="mon"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: Start the broker. Ask another one by `monctl status` what is missing meanwhile.
      - alert: MonNotReady
        expr: mon_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not accept reports"
          action: "`monctl status` of that broker says why."
      - alert: MonCanaryFailing
        expr: mon_canary_consecutive_failures >= 2
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot {{ $labels.step }} its test samples"
          action: The log of that broker says why.
      - alert: MonCopiesMissing
        expr: max(mon_copies_missing_ratio) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the data has fewer copies than wanted"
          action: Start the brokers that are down, or replace their disks.
      - alert: MonBrokerImpaired
        expr: max by (broker, cause) (mon_cluster_member_impaired) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Broker {{ $labels.broker }} runs, but is impaired: {{ $labels.cause }}"
          action: Run monctl status, and fix the cause that it names.
      - alert: MonNoLeader
        expr: mon_raft_leader_known == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader: the cluster cannot change"
          action: Start brokers until most of them run.
      - alert: MonPartition
        expr: increase(mon_cluster_partitions_total[1h]) > 3 or increase(mon_raft_second_leaders_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is repeatedly cut off from other brokers"
          action: Look at the network between the brokers.
      - alert: MonAcksSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(mon_intake_ack_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The 99th percentile of the acknowledgement latency is {{ $value | humanizeDuration }}"
          action: Compare `mon_disk_sync_duration_seconds` of the brokers, and their processor time.
      - alert: MonReportsRefused
        expr: rate(mon_intake_reports_refused_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses reports: their senders keep them and try again"
          action: "`monctl status` of that broker says why."
      - alert: MonSamplesRejected
        expr: rate(mon_protocol_rejections_total{protocol!="import", reason!~"unavailable|restarting"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses or rejects writes: {{ $labels.reason }}"
          action: "`monctl rejections` names the senders, and says what to do."
      - alert: MonDiskFull
        # Brokers before 0.3.0 do not report the used bytes.
        expr: mon_disk_free_bytes / (mon_disk_free_bytes + mon_disk_used_bytes or mon_disk_size_bytes) < 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          action: Give it a larger disk, or lower `store.retentionMs` and run `monctl store apply-retention`.
      - alert: MonDataDamaged
        expr: mon_store_damages > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has lost data, or cannot read some"
          action: "`monctl status` of that broker names it."
      - alert: MonBackupOld
        expr: mon_backup_age_seconds > 2 * mon_backup_interval_seconds
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} made its last backup {{ $value | humanizeDuration }} ago"
          action: The log of that broker says why.
      - alert: MonCertificateEnds
        expr: mon_certificate_remaining_seconds < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.certificate }} of {{ $labels.instance }} {{ if lt $value 0.0 }}has expired{{ else }}expires in {{ $value | humanizeDuration }}{{ end }}"
          action: Issue another certificate; the broker reads it without a restart.
