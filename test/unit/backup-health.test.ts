/** What `status` and the metrics say of the regular backups that servers report. */
import { healthFamilies } from '../../actors/gateway/metrics/health-families.ts'
import type { BackupsView } from '../../protocol/operator/backups.ts'
import { splitReason } from '../../src/backup/data/save.ts'
import { backupFacts } from '../../src/health/backups.ts'
import { judge } from '../../src/health/index.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('health of backups')
const hourMs = 3_600_000

function judged(views: Readonly<Record<string, BackupsView | undefined>>) {
  const servers = Object.keys(views).map((id) => ({ id, name: id, address: id, port: 4322 }))
  const reports = servers.map(({ id }) => ({
    node: `daemon-${id}`,
    kind: 'daemon',
    host: id,
    age_ms: 0,
    logs: [],
    server: { id, servers, version: 1, up_ms: 1e6, closed: [], silent: [], backups: views[id] },
  }))
  return judge({ reports, agents: { active: 1, agents: [] }, scheduler: 'up' })
}

function said(view: Partial<BackupsView>): string {
  const { problems } = judged({ a: { dir: '/b', overdue: true, ...view } })
  const { cause, next } = problems.find(({ code }) => code === 'backup-overdue')!
  return `${cause}. ${next}`
}

test('status has the newest complete backup, and the metrics have that of each server', () => {
  const aged = (hours: number) => ({ overdue: false, age_ms: hours * hourMs })
  const health = judged({ a: { overdue: false }, b: aged(5), c: aged(2), d: undefined })
  assert.equal(backupFacts(health.backups), [['last backup', '2h0m ago, by c']])
  const { samples } = healthFamilies(health).find(({ name }) => /backup_age/.test(name))!
  assert.equal(samples, [
    { labels: { server: 'c' }, value: 7200 },
    { labels: { server: 'b' }, value: 18_000 },
  ])
  assert.match(backupFacts(judged({ a: { overdue: false } }).backups)[0]![1], 'none')
  assert.equal(backupFacts(judged({ a: undefined }).backups), [])
})

test('the advice fits the cause', () => {
  const incomplete = { incomplete: true, failure: 'it lacks data:db' }
  assert.match(said(incomplete), 'Check that the service runs')
  assert.match(said({ ...incomplete, code: 'BACKUP_DISK_FULL' }), /data:db\. Make room in \/b on a/)
  assert.match(
    said({ code: 'BACKUP_UNMOUNTED', failure: '/b is not mounted', age_ms: hourMs }),
    /saves no backups, because \/b is not mounted.* 1h0m old.*rm \/var\/lib\/meseta\/server-backups/,
  )
  assert.match(said({ code: 'BACKUP_MOVED' }), /another file system.*Mount the earlier/)
  assert.match(said({ code: 'NO_LEADER', failure: 'none leads' }), 'meseta doctor')
})

test('the reason for a missing part is one sentence, and is cut only after a word', () => {
  assert.equal(splitReason('h3 does not answer. If the data is lost, restore it. Or wait.'), [
    'h3 does not answer',
    'If the data is lost, restore it. Or wait.',
  ])
  const [reason] = splitReason('several words '.repeat(50))
  assert.ok(reason.length <= 300)
  assert.match(reason, / (several|words) \.\.\.$/)
})

test.run()
