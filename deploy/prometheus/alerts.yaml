# Alerts of Holdfast clusters, for rule_files of prometheus.yml. Each cluster is a job of its own whose
# name begins with "holdfast":
#
#   scrape_configs:
#     - job_name: holdfast
#       scrape_interval: 15s
#       static_configs:
#         - targets: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"]
#       # scheme: https                              # with certificates;
#       # tls_config: { ca_file: FILE }              # the CA that signed them
#       # authorization: { credentials_file: FILE }  # a token, once there are users
#
# For remedies, see docs/operating/troubleshooting.md.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastNodeDown
        expr: up{job=~"holdfast.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: One more loss may cost the majority.

      - alert: HoldfastNoLeader
        expr: holdfast_has_leader == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader"
          description: It is cut off, or there is no majority. It serves no writes.

      - alert: HoldfastMemberUnreachable
        expr: holdfast_peers_connected < holdfast_peers
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach all other members"
          description: One more loss may cost the majority.

      - alert: HoldfastManyElections
        expr: max by (job) (changes(holdfast_term[1h])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} elections in an hour"
          description: A slow disk, an overloaded processor or a bad network.

      - alert: HoldfastSlowDisk
        expr: histogram_quantile(0.99, rate(holdfast_disk_sync_duration_seconds_bucket{job=~"holdfast.*"}[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "writes to the disk of {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          description: Every write of a client waits for the disks of a majority.

      - alert: HoldfastLagging
        expr: holdfast_commit_index - holdfast_applied_index > 10000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the log"

      - alert: HoldfastStateNearlyFull
        expr: max by (job) (holdfast_state_state_bytes / holdfast_state_max_state_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the state has {{ $value | humanizePercentage }} of what it may have"
          description: Beyond it, commands that add data get STATE_FULL.

      - alert: HoldfastHeapNearlyFull
        expr: >-
          nodejs_heap_size_used_bytes{job=~"holdfast.*"}
          / on (job, instance) holdfast_heap_limit_bytes > 0.8
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its heap"
          description: The process would end. Give all nodes more --max-old-space-size.

      - alert: HoldfastDiskNearlyFull
        expr: holdfast_disk_free_bytes < 2 * holdfast_state_state_bytes + 512 * 1024 * 1024
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "the data disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          description: The next snapshot may not fit. When the log finds no space, the node stops.

      - alert: HoldfastSnapshotsFail
        expr: increase(holdfast_snapshots_failed_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write snapshots"
          description: Its log grows until the disk is full.

      - alert: HoldfastEventLoopLag
        expr: nodejs_eventloop_lag_p99_seconds{job=~"holdfast.*"} > 0.2
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reacts {{ $value | humanizeDuration }} late"
          description: That is close to an election timeout.

      - alert: HoldfastCertificateExpires
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: >-
            the {{ $labels.kind }} certificate of {{ $labels.instance }} ends in
            {{ $value | humanizeDuration }}
          description: Clients or members will be refused. The new file is used without a restart.

      - alert: HoldfastManyConnections
        expr: >-
          holdfast_open_connections{kind="socket"}
          / on (job, instance) holdfast_max_open_connections > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value | humanizePercentage }} of the connections that it takes
          description: Further clients will be refused. See "Open files" in docs/reference/limits.md.

      - alert: HoldfastHoldersDie
        expr: sum by (job, prefix) (increase(holdfast_lock_ends_total{reason="expired"}[10m])) > 10
        labels: { severity: info }
        annotations:
          summary: "{{ $value | humanize }} leases of {{ $labels.prefix }} expired in 10 minutes"
          description: Holders of these locks die or stall.

      - alert: HoldfastNeedsPerson
        expr: max by (job, code) (holdfast_findings{severity!="notice"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Something needs a person: {{ $labels.code }}"
          description: holdfast why says what it is, and what to do.

      - alert: HoldfastItemsWait
        expr: max by (job, queue) (holdfast_queue_waiting_seconds) > 300
        for: 5m
        labels: { severity: info }
        annotations:
          summary: "Items of {{ $labels.queue }} have waited for {{ $value | humanizeDuration }}"
          description: There are too few workers, or the queue is paused.

      - alert: HoldfastDeadItems
        expr: max by (job) (holdfast_state_dead_items) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "dead items in work queues: {{ $value }}"
          description: They failed too often and are not tried again. holdfast queue list shows where.
