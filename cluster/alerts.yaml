# Prometheus alerting rules for Tally. The annotation `do` gives the remedy. See docs/operations/monitoring.md.
# The rules expect the name of each ledger's scrape job to begin with "tally".
groups:
  - name: tally
    rules:
      - alert: TallyNoLeader
        expr: >
          (tally_server_has_leader == 0 unless on (job, instance) tally_node_trouble{reason="apply_failed"} == 1)
          or max by (job) (up{job=~"tally.*"}) == 0
          or absent(up{job=~"tally.*"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ with $labels.instance }}{{ . }} has no leader{{ else }}No node{{ with $labels.job }} of {{ . }}{{ end }} is responding{{ end }}"
          do: "Run 'tally cluster status' and start the nodes that are down. A majority must be running and able to reach each other."
      - alert: TallyNodeStuck
        expr: tally_node_trouble{reason="apply_failed"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot apply a committed block, and answers no check with yes"
          do: "Run 'tally cluster status', which names the event. Keep the node running, and install a corrected tallyd or recover the ledger. See 'When a node cannot apply a block' in docs/operations/troubleshooting.md."
      - alert: TallyMemberAway
        expr: avg by (job, member) (tally_network_member_reachable) <= 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} is unreachable from the other members"
          do: "Start the node. A halted node refuses to start and prints the reason. If the node is running, search the logs for peer_silent and tls_failed, and check its certificate, address and firewall."
      # TallyMemberAway and TallyNoLeader cover a member that has lost most of its links.
      - alert: TallyLinkDown
        expr: >
          tally_network_member_reachable == 0
          unless on (job, member) avg by (job, member) (tally_network_member_reachable) <= 0.5
          unless on (job, instance) tally_server_has_leader == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.member }}, which other members reach"
          do: "Run 'tally cluster status', which shows the direction that fails and what it puts at risk. Check the peer addresses, and the firewalls between the two nodes."
      # The second condition compares the nodes, so it does not depend on what a node believes about itself.
      - alert: TallyNodeNotReady
        expr: >
          (tally_node_ready == 0
           or tally_server_blocks_applied_total
              < on (job) group_left max by (job) (tally_server_blocks_committed_total offset 5m))
          unless on (job, instance) tally_server_has_leader == 0
          unless on (job, instance) tally_node_trouble{reason="apply_failed"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the leader, or its event loop has stopped"
          do: "Read the reason at the node's /readyz. Correct its clock or free disk space, and restart it if /livez fails too. A new member is not ready until it has copied the log."
      - alert: TallyNodeInTrouble
        expr: tally_node_trouble{reason!="apply_failed"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects blocks or cannot be the leader: {{ $labels.reason }}"
          do: "Run 'tally cluster status', which explains the reason and gives the remedy."
      # On an idle ledger, a wrong clock has no other symptom. The median removes Prometheus's own error.
      - alert: TallyClockWrong
        expr: >
          abs(tally_node_clock_timestamp_seconds - timestamp(tally_node_clock_timestamp_seconds)
              - on (job) group_left
                quantile by (job) (0.5, tally_node_clock_timestamp_seconds - timestamp(tally_node_clock_timestamp_seconds))) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other nodes by {{ $value | humanizeDuration }}"
          do: "Repair the machine's time synchronisation. A node rejects blocks whose time is ahead of its clock."
      # A ledger with a single voter has no redundancy by design. The count serves while the leader lacks a member's
      # report, and tally_node_failure_tolerated is therefore NaN.
      - alert: TallyNoFailureTolerated
        expr: >
          max by (job) (tally_node_voters_available and tally_node_voters > 1
                        and (tally_node_failure_tolerated == 0
                             or (tally_node_voters_available <= floor(tally_node_voters / 2) + 1
                                 unless tally_node_failure_tolerated == 1)))
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has only {{ $value }} available voters, or too few links between them, and can stop if one more fails"
          do: "Run 'tally cluster status', and repair the missing links and the voters that are down, behind or short of disk space. Restart no other node until then. A cluster of two voters needs a third."
      # A ledger at a single site, or without named sites, claims no such redundancy.
      - alert: TallySiteLossNotTolerated
        expr: >
          min by (job, site) (tally_node_site_loss_survived) == 0
          and on (job) count by (job) (min by (job, site) (tally_node_site_loss_survived)) > 1
        for: 45m
        labels: {severity: warning}
        annotations:
          summary: "The loss of {{ with $labels.site }}the site {{ . }}{{ else }}an unnamed site{{ end }} can stop the events or the proofs of {{ $labels.job }}"
          do: "Run 'tally cluster status', and repair any voter or link that is down. Otherwise add a voter at another site, or replace one of this site's voters with one elsewhere."
      - alert: TallyDiskNearlyFull
        expr: tally_disk_free_bytes < 2 * 1024 * 1024 * 1024
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of free space left"
          do: "Delete other programs' files, or move the data directory to a larger disk. Below 256 MiB a node cannot be the leader."
      - alert: TallyCertificateEnds
        expr: tally_network_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}"
          do: "Replace the certificate in each file that the log event certificate_expires or certificate_expired names. No restart is needed."
      - alert: TallyReaderCertificateEnds
        expr: >
          min by (job) (tally_expiry_timestamp_seconds{kind="reader_in_use"} and tally_expiry_due == 1)
        labels: {severity: warning}
        annotations:
          summary: "A reader certificate that is in use at {{ $labels.job }} expires at {{ $value | humanizeTimestamp }}"
          do: "Find the reader in the nodes' log event reader_expires. Run 'tally reader renew', and give each reader its new file."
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
      - alert: TallyDiskFillingUp
        expr: predict_linear(tally_disk_free_bytes[6h], 7 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "At the rate of the last 6 hours, the disk of {{ $labels.instance }} will be full within 7 days"
          do: "Enlarge the disk, because records are never deleted. If the growth is unexpected, find its source with 'tally log'."
      - alert: TallyGrowingFast
        expr: >
          max by (job) (tally_server_records_applied_total) - max by (job) (tally_server_records_applied_total offset 1h)
          > 10000 + 10 / 24 * (max by (job) (tally_server_records_applied_total offset 1h)
                               - max by (job) (tally_server_records_applied_total offset 25h))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} grew by {{ $value | humanize }} records in an hour, over 10 times the rate of the day before"
          do: "Find the principal that sends the events with 'tally log', and stop its program if the growth is unexpected."
      # A refused batch leaves no record, and it may have held a revocation.
      - alert: TallyBatchRefused
        expr: sum by (job) (increase(tally_server_rule_faults_total{request="append"}[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refused a batch, because the rules failed on it or exceeded their work budget"
          do: "Find batch_refused in the nodes' logs. If the event was a stop, make sure that another one took its place. See 'When the rules fail on a request' in docs/operations/troubleshooting.md."
      - alert: TallyQueryFailed
        expr: increase(tally_server_rule_faults_total{request="query"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The rules failed on a dry run, a check or another query at {{ $labels.instance }}"
          do: "Find query_failed in the node's log. See 'When the rules fail on a request' in docs/operations/troubleshooting.md."
      - alert: TallyReadersUnchecked
        expr: increase(tally_server_access_faults_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot tell whether its readers' certificates are revoked, and does not serve them"
          do: "Find the cause in the log event reader_refused. Usually the node needs a current revocation list. If all nodes are affected, gates are in an outage."
      # Other reasons can be routine: pipelines ask before an approval, and gates ask about unregistered base models.
      - alert: TallyStoppedArtifactChecked
        expr: sum by (job, reason) (increase(tally_server_checks_total{reason=~".*revoked|.*quarantined"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A client of {{ $labels.job }} asked about an artifact that must not run: {{ $labels.reason }}"
          do: "This is expected just after a stop. Otherwise a host may still try to serve the artifact. See 'When a gate has no yes' in docs/operations/troubleshooting.md."
      # Only the leader counts, because a node that catches up applies old denials.
      - alert: TallyManyDenials
        expr: >
          max by (job) (increase(tally_server_events_total{verdict="deny"}[10m])
                        and on (job, instance) tally_server_is_leader == 1) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} recorded {{ $value | humanize }} denials in 10 minutes"
          do: "Find the principal and the rule with 'tally log'. Correct the client, or revoke its key if the key is compromised."
      # The first metric comes from `tally snapshot save --metrics`, and the others from kube-state-metrics. A CronJob
      # that has never succeeded counts from its creation.
      - alert: TallySnapshotOld
        expr: >
          time() - (tally_snapshot_last_success_timestamp_seconds
                    or max by (namespace) (kube_cronjob_status_last_successful_time{cronjob="tally-snapshot"})
                    or max by (namespace) (kube_cronjob_created{cronjob="tally-snapshot"})) > 3 * 3600
        labels: {severity: warning}
        annotations:
          summary: "No snapshot has been saved {{ with $labels.instance }}on {{ . }}{{ else }}in the namespace {{ $labels.namespace }}{{ end }} for {{ $value | humanizeDuration }}"
          do: "Read the log of the last run of the timer or the CronJob. Check its trust file, its reader certificate and the free space for the snapshot."
      # The backup timer adds this metric. Any job that saves its snapshots elsewhere ends the alert.
      - alert: TallySnapshotOnServerDisk
        expr: >
          tally_snapshot_on_server_disk == 1
          unless on () (tally_snapshot_last_success_timestamp_seconds unless tally_snapshot_on_server_disk == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The only snapshots of the ledger are on the server's own disk, on {{ $labels.instance }}"
          do: "Mount other storage on the server and run tally-bootstrap again with --backup=DIR, or also save snapshots on another machine."
      - alert: TallySnapshotMissing
        expr: >
          absent(tally_snapshot_last_success_timestamp_seconds)
          unless on () kube_cronjob_created{cronjob="tally-snapshot"}
        for: 3h
        labels: {severity: warning}
        annotations:
          summary: "Prometheus knows of no snapshot of the ledger"
          do: "Schedule 'tally snapshot save --metrics=FILE', with the file in the folder of the node exporter's textfile collector, and scrape that exporter."
  # The names of these scrape jobs must begin with "server", or with "notify" for a separate `tally notify`. The next
  # group applies to the server too.
  - name: tally-server
    rules:
      - alert: TallyServerNotReady
        expr: tally_server_ready == 0 or up{job=~"server.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The server {{ $labels.instance }} is down, or cannot do its work"
          do: "Read its log, and the reason at /readyz. Check that it runs and reaches the nodes, its reader certificate, its trust file, its tokens, its clock and its disk."
      - alert: TallyServerResourceFails
        expr: tally_server_resource_failing == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} cannot use its resource '{{ $labels.resource }}'"
          do: "Check the mount, permissions and free space of the folder, or read the cause for a bucket in the server's log. docs/reference/server.md lists the resources."
      - alert: TallyAccessOutOfDate
        expr: tally_server_access_lag_seconds > 120
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} does not learn of suspensions and compromised keys"
          do: "Read the cause in the server's log. Until it reaches the nodes, a person who was suspended meanwhile can read its copy of the log."
      - alert: TallyIdentityProviderDown
        expr: tally_oidc_issuer_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} cannot fetch the keys of an identity provider"
          do: "Read the cause in the server's log. Open sessions and tokens with known keys still work, even if the provider has withdrawn such a key."
      # The window is shorter than the wait, so that a single failure raises no alert.
      - alert: TallyRequestsFail
        expr: rate(tally_http_failures_total[5m]) / rate(tally_http_requests_total[5m]) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"
          do: "Read the server's log, which has the causes. Switch on access_log to see which paths fail."
      - alert: TallyRecoveryUnacknowledged
        expr: max by (job) (tally_recovery_unacknowledged) == 1
        labels: {severity: critical}
        annotations:
          summary: "The ledger of {{ $labels.job }} was recovered and may have lost revocations, and no administrator has acknowledged that"
          do: "Record the lost stops again, and then run 'tally cluster acknowledge'. Follow docs/operations/backup-and-recovery.md."
      - alert: TallyMirrorBehind
        expr: >
          tally_mirror_lag_seconds > 300
          or tally_mirror_verified_records < tally_mirror_copied_records offset 10m
             and tally_mirror_verified_records < tally_mirror_copied_records
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The copy of the log at {{ $labels.instance }} does not advance, so its reports and notifications are out of date"
          do: "Read the server's log. Check that it reaches the nodes, that its trust file is valid, and that its disk has free space."
      # The window is shorter than the wait, so that a single failure raises no alert.
      - alert: TallyBucketFails
        expr: increase(tally_bucket_failures_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The server {{ $labels.instance }} cannot use its bucket, so documents can be neither read nor stored"
          do: "The server's log has the cause. Check the storage service, and that the credentials have not expired."
      # A notifier that fails releases the lock and tries again, so the rule averages over time.
      - alert: TallyNotifierStopped
        expr: >
          sum by (job) (avg_over_time(tally_notify_sending[5m])) < 0.5
          or max by (job) (up{job=~"notif.*"}) == 0
          or max by (job) (last_over_time(tally_notify_sending[1d])) unless max by (job) (tally_notify_sending)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No process of {{ $labels.job }} sends notifications"
          do: "Start the notifier, and read its log. If it waits for the lock of its folder, end the process that holds it. If you removed the notifier, the alert ends after a day."
      - alert: TallyNotifierStuck
        expr: tally_notify_ledger_lag_seconds > 300
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The notifier {{ $labels.instance }} has not seen the newest records for {{ $value | humanizeDuration }}"
          do: "Read its log. Check that it reaches the nodes and can write to its folder, and otherwise restart it. It then sends what it has missed."
      - alert: TallyNotificationsLate
        expr: tally_notify_lag_seconds > 900
        labels: {severity: warning}
        annotations:
          summary: "Notifications for the target {{ $labels.target }} have waited for {{ $value | humanizeDuration }}"
          do: "Read the receiver's reason in the server's log, and correct the target. The messages are kept until they are delivered."
  # The scrape job of a separate `tally tiles` must begin with "tiles".
  - name: tally-tiles
    rules:
      - alert: TallyTilesConflict
        expr: tally_tiles_conflict == 1
        labels: {severity: critical}
        annotations:
          summary: "The nodes' log does not extend the log that {{ $labels.instance }} serves"
          do: "Keep the tile server's directory as evidence, read the line CONFLICT in its log, and follow docs/operations/open-log.md."
      - alert: TallyTilesBehind
        expr: tally_tiles_ledger_lag_seconds > 300 or up{job=~"tiles.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The tile server {{ $labels.instance }} is down, or cannot copy new records"
          do: "Read its log. Check that it runs, that it reaches the nodes, and that its disk has free space."
      - alert: TallyTilesNotWitnessed
        expr: tally_tiles_checkpoint_records < tally_tiles_latest_records offset 5m
        labels: {severity: critical}
        annotations:
          summary: "Records at {{ $labels.instance }} have lacked the outside witnesses' cosignatures for 5 minutes"
          do: "Find the witness in tally_tiles_witness_state, and contact its operator. Receipts and checks that require it fail until it cosigns."
      - alert: TallyTilesWitnessRefuses
        expr: tally_tiles_witness_alert == 1
        labels: {severity: warning}
        annotations:
          summary: "The witness {{ $labels.witness }} refuses checkpoints, or gives invalid answers"
          do: "Read the line 'alert: witness' in the tile server's log, which has the cause and the remedy."
      # This also finds a witness that the quorum can still do without, and one that fails while the ledger is idle.
      - alert: TallyTilesWitnessSilent
        expr: >
          tally_tiles_witness_state{state="cosigned"} == 0
          unless on (job, instance, witness) tally_tiles_witness_alert == 1
          unless on (job, instance, witness) changes(tally_tiles_witness_last_success_timestamp_seconds[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The witness {{ $labels.witness }} no longer cosigns for {{ $labels.instance }}"
          do: "Read the witness's last answer in the tile server's log, and contact its operator."
  # The names of these scrape jobs must begin with "gates" or "gate-".
  - name: tally-gates
    rules:
      # A store of models normally has some that may not run.
      - alert: TallyGateBlocks
        expr: >
          tally_gate_action{action="block"} == 1
          unless ignoring (answer, reason, action) tally_gate_answer{answer="no", model!=""}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The gate {{ $labels.instance }} blocks its model{{ with $labels.model }} {{ . }}{{ end }}"
          do: "Find the cause in tally_gate_answer and in the gate's log. See 'When a gate has no yes' in docs/operations/troubleshooting.md."
      - alert: TallyGateToleratesNo
        expr: >
          tally_gate_answer{answer="no"}
          and ignoring (answer, reason, action) tally_gate_action{action="tolerate"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The gate {{ $labels.instance }} runs a model after a no: {{ $labels.reason }}"
          do: "Get the model approved or replace it before the gate enforces. If it is revoked or in quarantine, stop it yourself."
      - alert: TallyGatesWithoutAnswer
        expr: >
          count by (job) (tally_gate_answer{answer=~"outage|failure"}
                          and ignoring (answer, reason, action) tally_gate_action{action="tolerate"} == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} models of {{ $labels.job }} run without an answer, and may miss a revocation"
          do: "Run 'tally cluster status', and read a gate's log. See 'When a gate has no yes' in docs/operations/troubleshooting.md."
      # A healthy gate with a large status proof renews its yes only at half of the maximum age.
      - alert: TallyGatesUnconfirmed
        expr: >
          count by (job) (tally_gate_yes_age_seconds > 0.6 * tally_gate_max_age_seconds
                          and ignoring (action) tally_gate_action{action="run"} == 1)
        labels: {severity: critical}
        annotations:
          summary: "The yes of {{ $value }} models of {{ $labels.job }} will soon reach its maximum age"
          do: "Gates that enforce will then block. See 'When a gate has no yes' in docs/operations/troubleshooting.md."
      - alert: TallyGateModeEnds
        expr: >
          min by (job) (tally_gate_enforcement_end_timestamp_seconds - time() < 1800
                        and ignoring (action, model) tally_gate_action{action="tolerate"} == 1)
        labels: {severity: critical}
        annotations:
          summary: "The temporary mode of {{ $labels.job }} ends in {{ $value | humanizeDuration }}, while models still run without a yes"
          do: "Remove the cause, or extend the time with 'tally enforcement'. See docs/guides/enforcement.md."
      - alert: TallyGatesRelaxed
        expr: >
          count by (job) (tally_gate_enforcement{mode="enforce"} < max_over_time(tally_gate_enforcement[1d])
                          or ignoring (mode)
                          tally_gate_enforcement{mode="report"} > min_over_time(tally_gate_enforcement[1d]))
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} gates of {{ $labels.job }} have changed to a more tolerant mode"
          do: "Confirm that the change was authorised, and undo it after the emergency. The alert ends after a day."
      - alert: TallyGateFileUnusable
        expr: tally_gate_enforcement_file_unusable == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The gate {{ $labels.instance }} cannot use its enforcement file"
          do: "Correct its permissions, or repair it with 'tally enforcement'; in an outage, give it 'fail-open --for=4h'. The gate's log has the cause. Until then, a temporary fail-open lasts until its end or a restart. Otherwise the stricter of the starting and the last mode applies."
      - alert: TallyGateApprovalEnds
        expr: >
          tally_gate_approval_expiry_timestamp_seconds - time() < 7 * 86400
          and ignoring (action) tally_gate_action{action="run"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The yes for the model at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          do: "Run 'tally check' on the model for the cause. Renew its approval, or replace it."
      - alert: TallyGateTrustFilesDiffer
        expr: count by (job) (count by (job, trust_fingerprint) (tally_gate_info)) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The gates of {{ $labels.job }} use {{ $value }} different trust files"
          do: "Find the gates by the label trust_fingerprint of tally_gate_info, and give them the current trust file."
      - alert: TallyGateDown
        expr: up{job=~"gate[s-].*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The gate {{ $labels.instance }} is down"
          do: "Read its log. Without --wait, 'tally exec' exits when it blocks."
  # These rules apply to every kind of process.
  - name: tally-common
    rules:
      - alert: TallyCredentialEnds
        expr: tally_expiry_timestamp_seconds{kind!="reader_in_use"} and tally_expiry_due == 1
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} of {{ $labels.instance }} expires at {{ $value | humanizeTimestamp }}"
          do: "'tally reader renew' renews a reader certificate. docs/operations/monitoring.md has the remedy for each other kind."
      # Service discovery removes a target that has gone, so `up` is then absent and not 0.
      - alert: TallyMetricsAbsent
        expr: >
          max by (job) (last_over_time(up{job=~"(tally|server|notif|tiles|gate[s-]|witness).*"}[1d])) unless max by (job) (up)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The scrape job {{ $labels.job }} has no targets any more, so its alerts cannot fire"
          do: "Start its processes, or correct Prometheus's service discovery. If you removed the job, the alert ends after a day."
  # An auditor needs only this group and the one before. The names of these scrape jobs must begin with "witness".
  - name: tally-witness
    rules:
      - alert: TallyWitnessStopped
        expr: tally_witness_stopped == 1
        labels: {severity: critical}
        annotations:
          summary: "The witness {{ $labels.instance }} has stopped cosigning"
          do: "Run 'tally witness status' for the reason, keep the witness's directory, and follow docs/guides/witness.md."
      - alert: TallyWitnessBehind
        expr: tally_witness_lag_seconds > 300 or up{job=~"witness.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The witness {{ $labels.instance }} is down, or has not audited the newest records"
          do: "Read its log. Check that it runs, that it reaches the log's URL, and that its disk has free space."
