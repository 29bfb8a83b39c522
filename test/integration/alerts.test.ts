/** Prometheus' own tool evaluates the alert rules: each fires when it should, and clears afterwards. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { programProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('alert rules')
const withPromtool = test.skipIf(programProblem('promtool'))
const rules = resolve(import.meta.dirname, '..', '..', 'docs', 'metrics', 'alerts.yaml')

/** One sample a minute, in promtool's notation: `1x9` is ten times 1, and `0+5x2` is 0 5 10. */
interface Scenario {
  readonly series: Readonly<Record<string, string>>
  /** Minutes at which the alert fires, and at which it does not. */
  readonly fires?: readonly number[]
  readonly quiet: readonly number[]
}

const failures = 'meseta_job_runs_ended_total{job_name="migrate",outcome="failed"}'
const ended = (state: string) => `meseta_tasks_ended_total{state="${state}"}`
const cpus = '{resource="cpus",revocable="false"}'
const mem = '{resource="mem",revocable="false"}'
const storeP99 = 'meseta_registry_store_seconds{quantile="0.99"}'
const unreadable = 'meseta_problems{code="entities-unreadable",severity="warning",subject="shop"}'
const givenUp = 'meseta_problems{code="entities-given-up",severity="notice",subject="shop"}'
const backupAge = (server: string) => `meseta_backup_age_seconds{server="${server}"}`
const day = 86_400

const scenarios: Readonly<Record<string, readonly Scenario[]>> = {
  MesetaNoLeader: [
    { series: { meseta_master_leading: '1x9 0x4 1x9' }, fires: [12], quiet: [9, 16] },
    // The gateway is down.
    { series: { meseta_master_leading: '1x9 stale _x4 1x9' }, fires: [12], quiet: [9, 16] },
  ],
  MesetaUnhealthy: [
    {
      series: { 'meseta_problems{code="no-quorum",severity="critical"}': '_x10 1x9 stale _x9' },
      fires: [16],
      quiet: [13, 22],
    },
    { series: { 'meseta_problems{code="no-leader",severity="critical"}': '1x20' }, quiet: [16] },
  ],
  MesetaOutage: [
    {
      series: { 'meseta_problems{code="no-proxy",severity="critical"}': '_x10 1x9 stale _x9' },
      fires: [12],
      quiet: [9, 22],
    },
  ],
  MesetaLeaderChanges: [
    { series: { meseta_master_epoch: '1x9 2 3 4 5x30' }, fires: [14], quiet: [12, 30] },
  ],
  MesetaReplicaMissing: [
    {
      series: {
        meseta_masters: '3x40',
        'meseta_log_replica_state{node="a",state="voting"}': '1x40',
        'meseta_log_replica_state{node="b",state="voting"}': '1x40',
        'meseta_log_replica_state{node="c",state="voting"}': '1x9 stale _x9 1x20',
      },
      fires: [16],
      quiet: [13, 22],
    },
  ],
  MesetaAgentLost: [
    {
      series: {
        'meseta_agents{state="active"}': '100x9 99x19 100x9',
        'meseta_agents{state="disconnected"}': '0x9 1x1 0x27',
        'meseta_agents{state="unreachable"}': '0x11 1x17 0x9',
      },
      fires: [26],
      quiet: [20, 31],
    },
  ],
  MesetaAgentsAway: [
    {
      // A failover in the middle turns disconnected agents into recovered ones.
      series: {
        'meseta_agents{state="active"}': '10x9 8x9 10x9',
        'meseta_agents{state="disconnected"}': '0x9 2x2 0x16',
        'meseta_agents{state="recovered"}': '0x12 2x6 0x9',
      },
      fires: [16],
      quiet: [13, 21],
    },
  ],
  MesetaTasksVanish: [
    { series: { [ended('lost')]: '0x19 500x30' }, fires: [27], quiet: [19, 32] },
    { series: { [ended('lost')]: '0x19 5x30' }, quiet: [27] },
  ],
  MesetaTasksFail: [
    {
      series: { [ended('failed')]: '0x19 10+10x9 100x30', [ended('finished')]: '0+5x60' },
      fires: [30],
      quiet: [19, 50],
    },
    { series: { [ended('failed')]: '0+10x40', [ended('finished')]: '0+100x40' }, quiet: [30] },
  ],
  MesetaFull: [
    {
      series: {
        [`meseta_resources_capacity${cpus}`]: '10x60',
        [`meseta_resources_allocated${cpus}`]: '5x9 9.5x39 5x9',
      },
      fires: [45],
      quiet: [35, 52],
    },
    {
      series: {
        [`meseta_resources_capacity_bytes${mem}`]: '100x60',
        [`meseta_resources_allocated_bytes${mem}`]: '50x9 95x39 50x9',
      },
      fires: [45],
      quiet: [35, 52],
    },
  ],
  MesetaRegistrySlow: [
    { series: { [storeP99]: '0.01x9 2x14 0.01x9' }, fires: [22], quiet: [15, 26] },
    // One slow write counts for five minutes.
    { series: { [storeP99]: '0.01x9 2x4 0x19' }, quiet: [14, 22] },
  ],
  MesetaMasterBusy: [
    {
      series: { 'meseta_actor_busy_ratio{node="a",label="master"}': '0.2x9 0.99x9 0.2x9' },
      fires: [16],
      quiet: [12, 21],
    },
    {
      series: { 'meseta_actor_mailbox_messages{node="a",label="allocator"}': '0x9 20000x9 0x9' },
      fires: [16],
      quiet: [12, 21],
    },
  ],
  MesetaCallsDropped: [
    {
      series: { 'meseta_scheduler_calls_refused_total{outcome="dropped"}': '0x9 9+9x9 90x19' },
      fires: [17],
      quiet: [12, 27],
    },
  ],
  MesetaFrameworkAway: [
    {
      series: { 'meseta_frameworks{state="disconnected"}': '0x9 1x14 0x9' },
      fires: [22],
      quiet: [15, 26],
    },
  ],
  MesetaSchedulerSilent: [
    { series: { meseta_scheduler_up: '1x9 0 1x4 0x4 1x9' }, fires: [18], quiet: [10, 21] },
  ],
  MesetaServiceIncomplete: [
    {
      series: {
        'meseta_service_instances{service="web",state="desired"}': '3x50',
        'meseta_service_instances{service="web",state="available"}': '3x9 2x19 3x19',
      },
      fires: [27],
      quiet: [20, 31],
    },
    {
      series: {
        'meseta_service_instances{service="setup",state="desired"}': '1x50',
        'meseta_service_instances{service="setup",state="available"}': '0x50',
        'meseta_service_instances{service="setup",state="completed"}': '0x19 1x30',
      },
      fires: [18],
      quiet: [22, 45],
    },
  ],
  MesetaEntitiesStuck: [
    { series: { [unreadable]: '_x10 1x9 stale _x9' }, fires: [16], quiet: [13, 22] },
    { series: { [givenUp]: '1x20' }, quiet: [16] },
  ],
  MesetaMessagesGivenUp: [
    { series: { [givenUp]: '1x19 stale _x9' }, fires: [16], quiet: [13, 22] },
  ],
  MesetaJobFailed: [
    { series: { [failures]: '0x69 1x80' }, fires: [70, 125], quiet: [69, 135] },
    // The job is created, and fails, between two scrapes.
    {
      series: { meseta_master_leading: '1x150', [failures]: '_x70 1x80' },
      fires: [70, 125],
      quiet: [69, 135],
    },
    {
      series: { meseta_master_leading: '1x90', [failures]: '_x5 1x80' },
      fires: [5],
      quiet: [4, 70],
    },
    // An old failure, when Prometheus starts and after the scheduler was silent.
    {
      series: { meseta_master_leading: '1x200', [failures]: '1x69 stale _x19 1x110' },
      quiet: [0, 30, 95, 140],
    },
  ],
  MesetaBackupOld: [
    {
      series: { [backupAge('a')]: `${2 * day - 600}+60x79 0+60x20` },
      fires: [75],
      quiet: [65, 85],
    },
    // Another server has a newer one.
    { series: { [backupAge('a')]: `${9 * day}x90`, [backupAge('b')]: '0+60x90' }, quiet: [85] },
    // The only server with a schedule is gone.
    { series: { [backupAge('a')]: '0+60x9 stale _x69 0+60x9' }, fires: [75], quiet: [65, 85] },
  ],
  MesetaRouteCertificate: [
    {
      series: {
        'meseta_proxy_certificate_expiry_timestamp_seconds{service="web",secret="cert"}': `${14 * day + 600}x19 ${90 * day}x9`,
      },
      fires: [17],
      quiet: [9, 21],
    },
  ],
  MesetaExpiresSoon: [
    {
      series: {
        'meseta_expiry_timestamp_seconds{kind="login",name="a1"}': `${30 * day + 600}x19 ${400 * day}x9`,
      },
      fires: [11],
      quiet: [9, 21],
    },
  ],
}

test('every alert has a scenario in which it fires', () => {
  const names = [...readFileSync(rules, 'utf8').matchAll(/- alert: (\w+)/g)].map(([, name]) => name)
  assert.equal(
    names.filter((name) => !scenarios[name!]?.some(({ fires }) => fires !== undefined)),
    [],
  )
})

withPromtool('each alert fires and clears at the expected minutes', { timeoutMs: 120_000 }, () => {
  const tests = Object.entries(scenarios).flatMap(([alert, all]) =>
    all.map(({ series, fires = [], quiet }, index) => ({
      name: `${alert} ${index + 1}`,
      interval: '1m',
      input_series: Object.entries(series).map(([series, values]) => ({ series, values })),
      promql_expr_test: [...fires, ...quiet].map((minute) => ({
        expr: `count(ALERTS{alertname="${alert}",alertstate="firing"})`,
        eval_time: `${minute}m`,
        exp_samples: fires.includes(minute) ? [{ labels: '{}', value: 1 }] : [],
      })),
    })),
  )
  const file = join(temporaryDirectory('alerts'), 'tests.json')
  writeFileSync(file, JSON.stringify({ rule_files: [rules], tests }))
  const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', file], {
    encoding: 'utf8',
  })
  assert.is(status, 0, stdout + stderr)
})

test.run()
