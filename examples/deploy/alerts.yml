# Prometheus alerting rules for raftcore hosts. docs/src/troubleshooting.md has the fixes.
# After a change, run: promtool test rules alerts_test.yml
groups:
  - name: raftcore
    rules:
      - record: raftcore_host:certificate_remaining:days
        expr: floor(raftcore_host_certificate_remaining_seconds / 86400)

      # The term is 0 until a host is a member. RaftcoreNotMember reports such a host.
      - alert: RaftcoreNoLeader
        expr: >-
          raftcore_host_has_leader == 0
          unless raftcore_host_has_stopped == 1 unless raftcore_host_term == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} has no leader: run raftcore status"

      - alert: RaftcoreStopped
        expr: raftcore_host_has_stopped == 1 unless raftcore_host_term == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} has stopped: raftcore status says why"

      # Hosts that wait are all that is left, so nobody can add them.
      - alert: RaftcoreNoMemberRuns
        expr: max by (job, group) (raftcore_host_term) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member of group {{ $labels.group }} runs: run raftcore status"

      # A group that was founded again counts its commands from zero. The offset keeps a member that
      # was scraped a moment earlier than the others from raising this alert.
      - alert: RaftcoreCommandsLost
        expr: >-
          min by (job, group) (raftcore_host_commands and raftcore_host_is_ready == 1)
          < max by (job, group) (max_over_time(raftcore_host_commands[1d] offset 5m))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} has come back empty or older: keep all volumes"

      - alert: RaftcoreNotMember
        expr: raftcore_host_term == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "This host has not joined group {{ $labels.group }}: raftcore status says why"

      # A full disk can have space for a moment, between two attempts at a snapshot.
      - alert: RaftcoreDiskFull
        expr: max_over_time(raftcore_host_is_space_short[90s]) == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk is full: free some space"

      - alert: RaftcoreCertificateExpiresNow
        expr: raftcore_host:certificate_remaining:days < 3
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.file }} has {{ $value }} days left: renew it"

      - alert: RaftcoreCertificateExpiresSoon
        expr: raftcore_host:certificate_remaining:days < 21 >= 3
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.file }} has {{ $value }} days left: renew it"

      # A process that fails to start, for example because its data folder is damaged, serves no
      # metrics. `up` ends with the target, as after a planned removal or a pod's new IP address.
      # If you federate the hosts' metrics, include `up`.
      - alert: RaftcoreHostGone
        expr: >-
          max by (job, instance) (last_over_time(raftcore_host_connections[1h]))
          unless max by (job, instance) (raftcore_host_connections)
          and on (job, instance) up
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gives no metrics: read the log of its process"

      # A member that the leader has never heard has no last contact, so its health counts instead.
      - alert: RaftcoreMemberSilent
        expr: >-
          raftcore_host_member_last_contact_seconds > 30
          and ignoring (host) raftcore_host_is_leader == 1
          or (max without (state) (raftcore_host_member_health{state="down"})
            unless raftcore_host_member_last_contact_seconds)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.host }} is silent in group {{ $labels.group }}"

      - alert: RaftcoreDiskLost
        expr: raftcore_host_lost_members > 0 and raftcore_host_is_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of group {{ $labels.group }} has lost its disk: add it again"

      # Needs the option verify_interval. During a rolling upgrade, two programs may save different
      # bytes for equal states. So keep `for` above the time of an upgrade and of the pause between
      # two checks.
      - alert: RaftcoreMembersDiffer
        expr: max by (job, group) (max_over_time(raftcore_host_differing_members[5m])) > 0
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "The members of group {{ $labels.group }} differ: restart nothing, run raftcore verify"

      # Request ids expire only when commands are applied, so an idle group's ratio stays high.
      - alert: RaftcoreRequestIdsFill
        expr: raftcore_host_request_ids_ratio > 0.8 and changes(raftcore_host_applied_index[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} will soon refuse request ids: raise max_request_bytes"

      # This alert uses the leader's metrics, because a host exports no metrics for a group that it
      # has not opened.
      - alert: RaftcoreMemberNotRunning
        expr: raftcore_host_member_health{state="not_running"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.host }} is up, but does not run group {{ $labels.group }}"

      - alert: RaftcoreMemberBehind
        expr: raftcore_host_is_ready == 0 and raftcore_host_has_leader == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "This member of group {{ $labels.group }} does not keep up with its leader"

      # Use `changes`, so that the large term jump after a backup restore or quorum recovery counts
      # as one election.
      - alert: RaftcoreFrequentElections
        expr: changes(raftcore_host_term[15m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} elects often: check the network and the disks"

      - alert: RaftcoreUnknownOutcomes
        expr: >-
          rate(raftcore_host_unknown_total[5m]) > 0.01 * (
            rate(raftcore_host_unknown_total[5m]) + rate(raftcore_host_answered_total[5m])
            + rate(raftcore_host_rejected_total[5m]) + rate(raftcore_host_not_accepted_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the calls end with an unknown outcome"

      - alert: RaftcoreSlowCommits
        expr: histogram_quantile(0.99, rate(raftcore_host_commit_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Commits are slow: compare the times of sync and apply, then check the network"

      - alert: RaftcoreSlowSyncs
        expr: histogram_quantile(0.99, rate(raftcore_host_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk is slow"

      - alert: RaftcoreSlowApply
        expr: histogram_quantile(0.99, rate(raftcore_host_apply_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A state machine is slow"
