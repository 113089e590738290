# Tests for `promtool test rules`. Each alert must stay silent when its condition is absent or
# brief, and must fire when the condition lasts. Samples are a minute apart.
rule_files: [alerts.yml]
tests:
  - name: an election is no alert, and a stopped group is only one
    interval: 1m
    input_series:
      - series: 'raftcore_host_has_leader{group="1"}'
        values: 1 0 1 0x5
      - series: 'raftcore_host_has_stopped{group="1"}'
        values: 0x8
      - series: 'raftcore_host_has_leader{group="2"}'
        values: 1 1 1 0x5
      - series: 'raftcore_host_has_stopped{group="2"}'
        values: 0 0 0 1x5
    alert_rule_test:
      - {eval_time: 1m, alertname: RaftcoreNoLeader}
      - {eval_time: 3m, alertname: RaftcoreStopped}
      - eval_time: 5m
        alertname: RaftcoreNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, group: "1"}
            exp_annotations:
              summary: "Group 1 has no leader: run raftcore status"
      - eval_time: 5m
        alertname: RaftcoreStopped
        exp_alerts:
          - exp_labels: {severity: critical, group: "2"}
            exp_annotations:
              summary: "Group 2 has stopped: raftcore status says why"

  - name: a new pod and an emptied founder wait to be added, and only the founder is
    interval: 1m
    input_series:
      - series: 'raftcore_host_term{group="1",instance="new"}'
        values: 0x6
      - series: 'raftcore_host_has_leader{group="1",instance="new"}'
        values: 0x6
      - series: 'raftcore_host_term{group="1",instance="founder"}'
        values: 0x3 7x2
      - series: 'raftcore_host_has_stopped{group="1",instance="founder"}'
        values: 1x3 0x2
    alert_rule_test:
      - {eval_time: 3m, alertname: RaftcoreNoLeader}
      - {eval_time: 3m, alertname: RaftcoreStopped}
      - {eval_time: 3m, alertname: RaftcoreNotMember}
      - eval_time: 6m
        alertname: RaftcoreNotMember
        exp_alerts:
          - exp_labels: {severity: warning, group: "1", instance: new}
            exp_annotations:
              summary: "This host has not joined group 1: raftcore status says why"

  - name: a host waits to be added, and then the last member ends
    interval: 1m
    input_series:
      - series: 'raftcore_host_term{group="1",instance="a"}'
        values: 0x6
      - series: 'raftcore_host_term{group="1",instance="b"}'
        values: 7x3 stale
    alert_rule_test:
      - {eval_time: 3m, alertname: RaftcoreNoMemberRuns}
      - eval_time: 5m
        alertname: RaftcoreNoMemberRuns
        exp_alerts:
          - exp_labels: {severity: critical, group: "1"}
            exp_annotations:
              summary: "No member of group 1 runs: run raftcore status"

  - name: a group comes back empty on a new target, while another host still has its data
    interval: 1m
    input_series:
      - {series: 'raftcore_host_commands{group="1",instance="a"}', values: 500x5 stale}
      - {series: 'raftcore_host_is_ready{group="1",instance="a"}', values: 1x5 stale}
      - {series: 'raftcore_host_commands{group="1",instance="new a"}', values: _x20 0+10x9}
      - {series: 'raftcore_host_is_ready{group="1",instance="new a"}', values: _x20 0 1x8}
      - {series: 'raftcore_host_commands{group="1",instance="b"}', values: 500x29}
      - {series: 'raftcore_host_is_ready{group="1",instance="b"}', values: 1x29}
    alert_rule_test:
      - {eval_time: 20m, alertname: RaftcoreCommandsLost}
      - eval_time: 23m
        alertname: RaftcoreCommandsLost
        exp_alerts:
          - exp_labels: {severity: critical, group: "1"}
            exp_annotations:
              summary: "Group 1 has come back empty or older: keep all volumes"

  - name: a member that is scraped earlier and an emptied one that catches up have lost nothing
    interval: 1m
    input_series:
      - {series: 'raftcore_host_commands{group="1",instance="a"}', values: 1000+100x20}
      - {series: 'raftcore_host_commands{group="1",instance="b"}', values: 950+100x20}
      - {series: 'raftcore_host_is_ready{group="1",instance="b"}', values: 1x20}
      - {series: 'raftcore_host_commands{group="1",instance="c"}', values: 1000+100x5 0+50x14}
      - {series: 'raftcore_host_is_ready{group="1",instance="c"}', values: 1x5 0x14}
    alert_rule_test:
      - {eval_time: 15m, alertname: RaftcoreCommandsLost}

  - name: a full disk
    interval: 1m
    input_series:
      - series: 'raftcore_host_is_space_short'
        values: 0 1 0 0
    alert_rule_test:
      - {eval_time: 0m, alertname: RaftcoreDiskFull}
      - eval_time: 1m
        alertname: RaftcoreDiskFull
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "The disk is full: free some space"
      - eval_time: 2m
        alertname: RaftcoreDiskFull
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "The disk is full: free some space"
      - {eval_time: 3m, alertname: RaftcoreDiskFull}

  - name: a certificate has 21, 20, 2 and -1 days left, and is renewed
    interval: 1m
    input_series:
      - series: 'raftcore_host_certificate_remaining_seconds{file="certificate"}'
        values: 1814400 1814399 259199 -60 31536000
      - series: 'raftcore_host_certificate_remaining_seconds{file="authority"}'
        values: 315360000x4
    alert_rule_test:
      - {eval_time: 0m, alertname: RaftcoreCertificateExpiresSoon}
      - eval_time: 1m
        alertname: RaftcoreCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, file: certificate}
            exp_annotations:
              summary: "The certificate has 20 days left: renew it"
      - {eval_time: 1m, alertname: RaftcoreCertificateExpiresNow}
      - {eval_time: 2m, alertname: RaftcoreCertificateExpiresSoon}
      - eval_time: 2m
        alertname: RaftcoreCertificateExpiresNow
        exp_alerts:
          - exp_labels: {severity: critical, file: certificate}
            exp_annotations:
              summary: "The certificate has 2 days left: renew it"
      - eval_time: 3m
        alertname: RaftcoreCertificateExpiresNow
        exp_alerts:
          - exp_labels: {severity: critical, file: certificate}
            exp_annotations:
              summary: "The certificate has -1 days left: renew it"
      - {eval_time: 4m, alertname: RaftcoreCertificateExpiresNow}

  - name: one host restarts, another stays away, and a third is no target any more
    interval: 1m
    input_series:
      - series: 'raftcore_host_connections{instance="a"}'
        values: 2 2 stale 2x9
      - series: 'raftcore_host_connections{instance="b"}'
        values: 2 2 stale
      - series: 'raftcore_host_connections{instance="c"}'
        values: 2 2 stale
      - series: 'up{instance="a"}'
        values: 1 1 0 1x9
      - series: 'up{instance="b"}'
        values: 1 1 0x9
      - series: 'up{instance="c"}'
        values: 1 1 0 stale
    alert_rule_test:
      - {eval_time: 3m, alertname: RaftcoreHostGone}
      - eval_time: 5m
        alertname: RaftcoreHostGone
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "b gives no metrics: read the log of its process"

  - name: only the leader reports a silent member
    interval: 1m
    input_series:
      - series: 'raftcore_host_member_last_contact_seconds{group="1",host="2"}'
        values: 0+60x5
      - series: 'raftcore_host_member_last_contact_seconds{group="1",host="3"}'
        values: 0.1x5
      - series: 'raftcore_host_is_leader{group="1"}'
        values: 1x5
      - series: 'raftcore_host_member_last_contact_seconds{group="2",host="2"}'
        values: 0+60x5
      - series: 'raftcore_host_is_leader{group="2"}'
        values: 0x5
    alert_rule_test:
      - {eval_time: 2m, alertname: RaftcoreMemberSilent}
      - eval_time: 3m
        alertname: RaftcoreMemberSilent
        exp_alerts:
          - exp_labels: {severity: warning, group: "1", host: "2"}
            exp_annotations:
              summary: "Host 2 is silent in group 1"

  - name: one member was never heard, and another is removed
    interval: 1m
    input_series:
      - series: 'raftcore_host_member_health{group="1",host="4",state="down"}'
        values: 1x5
      - series: 'raftcore_host_member_health{group="1",host="5",state="down"}'
        values: 1 1 stale
    alert_rule_test:
      - eval_time: 3m
        alertname: RaftcoreMemberSilent
        exp_alerts:
          - exp_labels: {severity: warning, group: "1", host: "4"}
            exp_annotations:
              summary: "Host 4 is silent in group 1"

  - name: a host does not open its group
    interval: 1m
    input_series:
      - series: 'raftcore_host_member_health{group="1",host="2",state="not_running"}'
        values: 1x10
      - series: 'raftcore_host_member_health{group="1",host="3",state="healthy"}'
        values: 1x10
    alert_rule_test:
      - {eval_time: 4m, alertname: RaftcoreMemberNotRunning}
      - eval_time: 6m
        alertname: RaftcoreMemberNotRunning
        exp_alerts:
          - exp_labels: {severity: warning, group: "1", host: "2", state: not_running}
            exp_annotations:
              summary: "Host 2 is up, but does not run group 1"

  - name: a lost disk is not replaced
    interval: 1m
    input_series:
      - series: 'raftcore_host_lost_members{group="1"}'
        values: 0 1x9
      - series: 'raftcore_host_is_leader{group="1"}'
        values: 1x10
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftcoreDiskLost}
      - eval_time: 6m
        alertname: RaftcoreDiskLost
        exp_alerts:
          - exp_labels: {severity: warning, group: "1"}
            exp_annotations:
              summary: "A member of group 1 has lost its disk: add it again"

  - name: members differ during an upgrade, and others for good although their host restarts
    interval: 1m
    input_series:
      - series: 'raftcore_host_differing_members{group="1",instance="a"}'
        values: 1x45 0x25
      - series: 'raftcore_host_differing_members{group="2",instance="a"}'
        values: 1x30 stale 0 1x38
      - series: 'raftcore_host_differing_members{group="2",instance="b"}'
        values: 0x70
    alert_rule_test:
      - {eval_time: 45m, alertname: RaftcoreMembersDiffer}
      - eval_time: 61m
        alertname: RaftcoreMembersDiffer
        exp_alerts:
          - exp_labels: {severity: critical, group: "2"}
            exp_annotations:
              summary: "The members of group 2 differ: restart nothing, run raftcore verify"

  - name: request ids fill their table, and then the group becomes idle
    interval: 1m
    input_series:
      - series: 'raftcore_host_request_ids_ratio{group="1"}'
        values: 0.5 0.7 0.9x10
      - series: 'raftcore_host_applied_index{group="1"}'
        values: 10 20 30x10
    alert_rule_test:
      - {eval_time: 1m, alertname: RaftcoreRequestIdsFill}
      - eval_time: 2m
        alertname: RaftcoreRequestIdsFill
        exp_alerts:
          - exp_labels: {severity: warning, group: "1"}
            exp_annotations:
              summary: "Group 1 will soon refuse request ids: raise max_request_bytes"
      - {eval_time: 10m, alertname: RaftcoreRequestIdsFill}

  - name: a member is behind, and another lacks only a leader
    interval: 1m
    input_series:
      - series: 'raftcore_host_is_ready{group="1"}'
        values: 0x12
      - series: 'raftcore_host_has_leader{group="1"}'
        values: 1x12
      - series: 'raftcore_host_is_ready{group="2"}'
        values: 0x12
      - series: 'raftcore_host_has_leader{group="2"}'
        values: 0x12
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftcoreMemberBehind}
      - eval_time: 10m
        alertname: RaftcoreMemberBehind
        exp_alerts:
          - exp_labels: {severity: warning, group: "1"}
            exp_annotations:
              summary: "This member of group 1 does not keep up with its leader"

  - name: many elections count, and one large step does not
    interval: 1m
    input_series:
      - series: 'raftcore_host_term{group="1"}'
        values: 1+1x8
      - series: 'raftcore_host_term{group="2"}'
        values: 1 1000000x7
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftcoreFrequentElections}
      - eval_time: 6m
        alertname: RaftcoreFrequentElections
        exp_alerts:
          - exp_labels: {severity: warning, group: "1"}
            exp_annotations:
              summary: "Group 1 elects often: check the network and the disks"

  - name: 0.1% and 2% of the outcomes are unknown
    interval: 1m
    input_series:
      - series: 'raftcore_host_unknown_total{instance="a"}'
        values: 0+1x15
      - series: 'raftcore_host_answered_total{instance="a"}'
        values: 0+1000x15
      - series: 'raftcore_host_rejected_total{instance="a"}'
        values: 0+0x15
      - series: 'raftcore_host_not_accepted_total{instance="a"}'
        values: 0+0x15
      - series: 'raftcore_host_unknown_total{instance="b"}'
        values: 0+20x15
      - series: 'raftcore_host_answered_total{instance="b"}'
        values: 0+1000x15
      - series: 'raftcore_host_rejected_total{instance="b"}'
        values: 0+0x15
      - series: 'raftcore_host_not_accepted_total{instance="b"}'
        values: 0+0x15
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftcoreUnknownOutcomes}
      - eval_time: 15m
        alertname: RaftcoreUnknownOutcomes
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "More than 1% of the calls end with an unknown outcome"

  - name: 0.5% and 10% of the commit times are long
    interval: 1m
    input_series:
      - series: 'raftcore_host_commit_seconds_bucket{instance="a",le="0.5"}'
        values: 0+995x15
      - series: 'raftcore_host_commit_seconds_bucket{instance="a",le="1"}'
        values: 0+1000x15
      - series: 'raftcore_host_commit_seconds_bucket{instance="a",le="+Inf"}'
        values: 0+1000x15
      - series: 'raftcore_host_commit_seconds_bucket{instance="b",le="0.5"}'
        values: 0+900x15
      - series: 'raftcore_host_commit_seconds_bucket{instance="b",le="1"}'
        values: 0+1000x15
      - series: 'raftcore_host_commit_seconds_bucket{instance="b",le="+Inf"}'
        values: 0+1000x15
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftcoreSlowCommits}
      - eval_time: 15m
        alertname: RaftcoreSlowCommits
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "Commits are slow: compare the times of sync and apply, then check the network"

  - name: 0.5% and 10% of the sync times are long
    interval: 1m
    input_series:
      - series: 'raftcore_host_sync_seconds_bucket{instance="a",le="0.25"}'
        values: 0+995x15
      - series: 'raftcore_host_sync_seconds_bucket{instance="a",le="0.5"}'
        values: 0+1000x15
      - series: 'raftcore_host_sync_seconds_bucket{instance="a",le="+Inf"}'
        values: 0+1000x15
      - series: 'raftcore_host_sync_seconds_bucket{instance="b",le="0.25"}'
        values: 0+900x15
      - series: 'raftcore_host_sync_seconds_bucket{instance="b",le="0.5"}'
        values: 0+1000x15
      - series: 'raftcore_host_sync_seconds_bucket{instance="b",le="+Inf"}'
        values: 0+1000x15
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftcoreSlowSyncs}
      - eval_time: 15m
        alertname: RaftcoreSlowSyncs
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "The disk is slow"

  - name: 0.5% and 10% of the apply times are long
    interval: 1m
    input_series:
      - series: 'raftcore_host_apply_seconds_bucket{instance="a",le="0.25"}'
        values: 0+995x15
      - series: 'raftcore_host_apply_seconds_bucket{instance="a",le="0.5"}'
        values: 0+1000x15
      - series: 'raftcore_host_apply_seconds_bucket{instance="a",le="+Inf"}'
        values: 0+1000x15
      - series: 'raftcore_host_apply_seconds_bucket{instance="b",le="0.25"}'
        values: 0+900x15
      - series: 'raftcore_host_apply_seconds_bucket{instance="b",le="0.5"}'
        values: 0+1000x15
      - series: 'raftcore_host_apply_seconds_bucket{instance="b",le="+Inf"}'
        values: 0+1000x15
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftcoreSlowApply}
      - eval_time: 15m
        alertname: RaftcoreSlowApply
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "A state machine is slow"
