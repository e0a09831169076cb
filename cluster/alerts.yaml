# Prometheus alerting rules for Tally. The annotation `do` gives the remedy. See docs/operations/monitoring.md.
# The rules expect the name of each ledger's scrape job to begin with "tally".
groups:
  - name: tally
    rules:
      - alert: TallyNoLeader
        expr: >
          tally_server_has_leader == 0
          or max by (job) (up{job=~"tally.*"}) == 0
          or absent(up{job=~"tally.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ with $labels.instance }}{{ . }} has no leader{{ else }}No node{{ with $labels.job }} of {{ . }}{{ end }} is responding{{ end }}"
          do: "Run 'tally cluster status' and start the nodes that are down. A majority must be running and able to reach each other."
      - alert: TallyMemberAway
        expr: avg by (job, member) (tally_network_member_reachable) <= 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is unreachable from the other members"
          do: "Start the node. A halted node refuses to start and prints the reason. If the node is running, search the logs for peer_silent and tls_failed, and check its certificate, address and firewall."
      - alert: TallyDiskNearlyFull
        expr: tally_disk_free_bytes < 2 * 1024 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free space left"
          do: "Delete other programs' files, or move the data directory to a larger disk. Below 256 MiB the node cannot be the leader."
      - alert: TallyCertificateEnds
        expr: tally_network_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}"
          do: "Replace the certificate in each file that the log event certificate_expires or certificate_expired names. No restart is needed."
      - alert: TallyNotScrubbed
        expr: tally_server_scrub_age_seconds > 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub (a check of all stored data) for {{ $value | humanizeDuration }}"
          do: "Search the node's log for blocks_damaged and check its disk. Send SIGUSR1 to tallyd to start a scrub immediately."
      - alert: TallyCheckpointOld
        expr: >
          tally_server_checkpoint_age_seconds > 600
          and tally_server_records_applied_total > tally_server_records_published_total
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has records that no checkpoint covers, so they have no receipts"
          do: "Start the members that are down. The publication policy requires their cosignatures for a checkpoint."
