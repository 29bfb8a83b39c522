# Alert rules for Prometheus. `for` and the thresholds suit most clusters.
groups:
  - name: meseta
    rules:
      - alert: MesetaNoLeader
        expr: max(meseta_master_leading) != 1 or absent(meseta_master_leading)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No master leads. Tasks run on, nothing new starts.
          action: Run `meseta doctor` on the host of a master, which names the cause.
      - alert: MesetaUnhealthy
        # Agents, the leader, the scheduler, entities and outages have rules of their own.
        expr: max by (code, subject) (meseta_problems{severity!="notice",code!~"agent-(disconnected|unreachable)|no-leader|scheduler-silent|entities-.*|bridge-failed|names-failed|proxy-silent|address-unreachable|no-proxy|route-down|service-down|disk-failed"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The cluster has the problem {{ $labels.code }} {{ $labels.subject }}.
          action: See the cause and the next step with `meseta status`.
      - alert: MesetaOutage
        expr: max by (code, subject) (meseta_problems{code=~"bridge-failed|names-failed|proxy-silent|address-unreachable|no-proxy|route-down|service-down|disk-failed"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Services, routes or a disk do not work, because of {{ $labels.code }} {{ $labels.subject }}.
          action: See the cause and the next step with `meseta status`.
      - alert: MesetaLeaderChanges
        expr: changes(meseta_master_epoch[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: The leading master changes again and again.
          action: Look for a slow disk or an unstable broker in the logs of the masters.
      - alert: MesetaReplicaMissing
        expr: count(meseta_log_replica_state{state="voting"}) < on() max(meseta_masters) and on() max(meseta_masters) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A replica of the registry does not vote. The loss of another one may stop all changes.
          action: See the cause and the next step with `meseta status`.
      - alert: MesetaAgentLost
        # Longer than a reboot takes.
        expr: sum(meseta_agents{state=~"unreachable|disconnected|recovered"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: An agent does not answer. Services with storage on it cannot run elsewhere.
          action: See which one, and the next step, with `meseta status`.
      - alert: MesetaAgentsAway
        expr: >-
          sum(meseta_agents{state=~"unreachable|disconnected|recovered"}) >= 2
          and sum(meseta_agents{state=~"unreachable|disconnected|recovered"}) > 0.05 * sum(meseta_agents)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Two or more agents do not answer, and they are more than 5 % of all.
          action: See `meseta agent ls`; check the hosts and their network. Mark retired ones with `meseta agent gone`.
      - alert: MesetaTasksVanish
        expr: sum(rate(meseta_tasks_ended_total{state=~"lost|gone|dropped"}[10m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Tasks end that neither finished nor were killed.
          action: See the reasons with `meseta task ls --all`.
      - alert: MesetaTasksFail
        expr: >-
          sum(increase(meseta_tasks_ended_total{state="failed"}[15m])) > 20
          and sum(increase(meseta_tasks_ended_total{state="failed"}[15m])) > 0.2 * sum(increase(meseta_tasks_ended_total[15m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: More than a fifth of the tasks fail.
          action: Look for one agent or one release that they have in common.
      - alert: MesetaFull
        expr: >-
          sum by (resource) (meseta_resources_allocated{resource="cpus",revocable="false"}) > 0.9 * sum by (resource) (meseta_resources_capacity{resource="cpus",revocable="false"})
          or sum by (resource) (meseta_resources_allocated_bytes{resource="mem",revocable="false"}) > 0.9 * sum by (resource) (meseta_resources_capacity_bytes{resource="mem",revocable="false"})
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: More than 90 % of the cluster's {{ $labels.resource }} is in use.
          action: Add agents, or limit roles with `meseta quota set`.
      - alert: MesetaRegistrySlow
        expr: max(meseta_registry_store_seconds{quantile="0.99"}) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Changes of the registry take more than half a second. Agents register slowly, and failovers take longer.
          action: Look for slow disks on the hosts of the masters.
      - alert: MesetaMasterBusy
        expr: >-
          max by (node, label) (meseta_actor_busy_ratio{label=~"master|allocator"}) > 0.9
          or max by (node, label) (meseta_actor_mailbox_messages{label=~"master|allocator"}) > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.label }} on {{ $labels.node }} cannot keep up.
          action: Look for a framework that calls much more than others, and limit its rate.
      - alert: MesetaCallsDropped
        expr: sum(rate(meseta_scheduler_calls_refused_total{outcome="dropped"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A scheduler calls faster than the master takes its calls.
          action: See `meseta framework ls`.
      - alert: MesetaFrameworkAway
        expr: sum(meseta_frameworks{state="disconnected"}) > 0
        for: 10m
        labels: { severity: info }
        annotations:
          summary: A framework is disconnected. Its tasks end with its failover time-out.
          action: Start its scheduler again; `meseta framework ls` names it.
      - alert: MesetaSchedulerSilent
        expr: meseta_scheduler_up == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The scheduler of services and jobs does not answer. No instance is replaced, and no job runs.
          action: See `meseta doctor`, and the logs of the schedulers.
      - alert: MesetaServiceIncomplete
        expr: >-
          sum without (state) (meseta_service_instances{state=~"available|completed"})
          < ignoring (state) meseta_service_instances{state="desired"}
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The service {{ $labels.service }} has {{ $value }} available instances, fewer than it should.
          action: See why with `meseta service info {{ $labels.service }}`.
      - alert: MesetaEntitiesStuck
        expr: max by (code, subject) (meseta_problems{code=~"entities-.*",severity!="notice"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The service {{ $labels.subject }} has the problem {{ $labels.code }}.
          action: See which entities, and why, with `meseta entity stuck --service {{ $labels.subject }}`.
      - alert: MesetaMessagesGivenUp
        expr: max by (subject) (meseta_problems{code="entities-given-up"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The service {{ $labels.subject }} has given up messages to its entities.
          action: See them with `meseta entity stuck --service {{ $labels.subject }}`, and retry or discard them.
      - alert: MesetaJobFailed
        # `increase` misses a counter that is above 0 in its first sample. The second part finds
        # those that are less than an hour old, unless they came with the first scrape.
        expr: >-
          sum by (job_name) (increase(meseta_job_runs_ended_total{outcome=~"failed|missed"}[1h])) > 0
          or sum by (job_name) (
            meseta_job_runs_ended_total{outcome=~"failed|missed"} > 0
            unless last_over_time(meseta_job_runs_ended_total[1d] offset 1h)
            unless count_over_time(meseta_job_runs_ended_total[1h])
              >= on (job, instance) group_left () count_over_time(meseta_master_leading[1h])
          )
        labels: { severity: warning }
        annotations:
          summary: A run of the job {{ $labels.job_name }} failed or was missed in the last hour.
          action: See why with `meseta job info {{ $labels.job_name }}`.
      - alert: MesetaBackupOld
        # MesetaUnhealthy reports a server that misses its own schedule. This rule also notices that
        # the server or its schedule is gone. Raise the limit if you save less often than daily.
        expr: >-
          min(meseta_backup_age_seconds) > 2 * 86400
          or count(last_over_time(meseta_backup_age_seconds[7d])) unless count(meseta_backup_age_seconds)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The last complete backup is older than two days, or no server reports one any more.
          action: See `meseta status`, and `[backup.schedule]` in the settings of the servers.
      - alert: MesetaRouteCertificate
        expr: (min by (service, secret) (meseta_proxy_certificate_expiry_timestamp_seconds) - time()) / 86400 < 14
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.service }} is missing, or ends within 14 days.
          action: See `meseta service routes`, and renew it with `meseta secret set {{ $labels.secret }}`.
      - alert: MesetaExpiresSoon
        expr: (meseta_expiry_timestamp_seconds - time()) / 86400 < 30
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.kind }} of {{ $labels.name }} ends in {{ printf "%.0f" $value }} days.
          action: Renew it; `meseta doctor` says how.
