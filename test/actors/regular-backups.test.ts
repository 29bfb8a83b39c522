/** The actor of regular backups, in the daemon of a simulated computer. */
import type { BackupPorts } from '../../src/host/ports/backups.ts'
import { scheduleBackups } from '../simulation/servers/backups.ts'
import { Computer } from '../simulation/servers/computer.ts'
import { runServers } from '../simulation/servers/run.ts'
import { Session } from '../simulation/servers/session.ts'
import { modelBackups, Volume } from '../simulation/servers/twins/backups.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('actor of regular backups')
const minuteMs = 60_000
const daily = 'interval_ms = "24h"'
const often = 'interval_ms = "20s"'
const record = '/host/server-backups.json'

/** Runs a story on a server that has had the time for its first backup. */
async function withSchedule(text: string, story: (server: Computer) => Promise<void>) {
  const { failure, lines } = await runServers('backups', {}, async (operator) => {
    const server = new Computer(operator.world)
    await operator.init(server, { agent: false })
    schedule(server, text)
    await operator.world.pass(20_000)
    await story(server)
  })
  assert.is(failure, undefined, `${failure?.reason}\n${lines.slice(-20).join('\n')}`)
}

function schedule(server: Computer, text: string, dir?: string): void {
  scheduleBackups(server, { text, periodMs: 0 }, dir)
}

async function reboot(server: Computer): Promise<void> {
  server.powerOff()
  server.powerOn()
  await server.world.pass(30_000)
}

const alertOf = ({ backups: { reported } }: Computer) => reported?.overdue && reported.code

test('a missing mount raises the alert long before a backup is due, and gets none', () =>
  withSchedule(daily, async (server) => {
    const { backups, world } = server
    backups.mounted = undefined
    await world.pass(70_000)
    assert.is(alertOf(server), 'BACKUP_UNMOUNTED')
    await reboot(server)
    assert.is(alertOf(server), 'BACKUP_UNMOUNTED')
    assert.ok(backups.reported!.age_ms! > 100_000, 'the age is known without the directory')
    backups.mounted = backups.intended
    await world.pass(70_000)
    assert.equal([alertOf(server), backups.copiedMs.length], [false, 1])
  }))

test('another disk gets the backups, and the alert stays until the record is deleted', () =>
  withSchedule(often, async (server) => {
    const other = new Volume('UUID=other')
    server.backups.mounted = other
    await server.world.pass(minuteMs)
    await reboot(server)
    assert.equal([alertOf(server), other.backups.length], ['BACKUP_MOVED', 2])
    server.files.remove(record)
    await server.world.pass(30_000)
    assert.is(alertOf(server), false)
  }))

test('a mount that returns unreadable is no longer called missing', () =>
  withSchedule(often, async (server) => {
    const { backups, world } = server
    backups.mounted = undefined
    await world.pass(minuteMs)
    backups.intended.files.keys = () => {
      throw Object.assign(new Error('stale file handle'), { code: 'ESTALE' })
    }
    backups.mounted = backups.intended
    await world.pass(30_000)
    assert.is(alertOf(server), 'ESTALE')
  }))

test('a server that cannot write to its own disk goes on with its backups', () =>
  withSchedule(often, async (server) => {
    server.beforeWrite = (_, path) => {
      if (path.startsWith(record)) throw Object.assign(new Error('read-only'), { code: 'EROFS' })
    }
    await server.world.pass(2 * minuteMs)
    assert.equal([alertOf(server), server.backups.copiedMs.length > 3], [false, true])
  }))

test('a change of dir accepts another file system, and other settings do not', () =>
  withSchedule(often, async (server) => {
    server.backups.mounted = new Volume('UUID=other')
    schedule(server, daily)
    await server.world.pass(30_000)
    assert.is(alertOf(server), 'BACKUP_MOVED')
    schedule(server, daily, '/mnt/backups/new')
    await server.world.pass(30_000)
    assert.is(alertOf(server), false)
  }))

test('a disk that only has a new name after a reboot raises no alert', () =>
  withSchedule(daily, async (server) => {
    const { intended } = server.backups
    intended.identity = { ...intended.identity, source: '/dev/sdc1' }
    await reboot(server)
    assert.is(alertOf(server), false)
  }))

test('a server that finds its backups but no record, as after an upgrade, notes where they are', () =>
  withSchedule(daily, async (server) => {
    server.files.remove(record)
    await reboot(server)
    server.backups.mounted = undefined
    await reboot(server)
    assert.is(alertOf(server), 'BACKUP_UNMOUNTED')
  }))

test('cron saves at its time in its zone, and makes up for a time when the server was off', () =>
  withSchedule(daily, async (server) => {
    const { world, backups } = server
    const dueMs = (Math.floor(world.clock.now() / minuteMs) + 3) * minuteMs
    // Kathmandu has had the same offset since 1986.
    const local = new Date(dueMs + (5 * 60 + 45) * minuteMs)
    const minutes = [0, 2].map((more) => (local.getUTCMinutes() + more) % 60)
    schedule(server, `cron = "${minutes} * * * *"\nzone = "Asia/Kathmandu"`)
    await world.pass(dueMs - world.clock.now() - 1)
    assert.is(backups.copiedMs.length, 1)
    await world.pass(7000)
    assert.is(backups.copiedMs.length, 2)
    await world.pass(10_000)
    server.powerOff()
    await world.pass(3 * minuteMs)
    server.powerOn()
    await world.pass(2 * minuteMs)
    assert.equal([alertOf(server), backups.copiedMs.length], [false, 3])
  }))

test('a schedule that cannot be read raises the alert, and names the cause', () =>
  withSchedule(daily, async (server) => {
    for (const [text, cause] of [
      ['cron = "0 3 * *"', /cron: .* has 4 fields/],
      ['cron = "0 3 31 2 *"', /no such day/],
      ['cron = "every 3h"', /set interval_ms/],
      ['cron = "0 3 * * *"\nzone = "berlin"', /did you mean Europe\/Berlin/],
      [`cron = "0 3 * * *"\n${daily}`, /either cron or interval_ms/],
    ] as const) {
      schedule(server, text)
      await server.world.pass(15_000)
      assert.is(alertOf(server), 'USAGE')
      assert.match(server.backups.reported!.failure!, cause)
    }
  }))

test('the pauses grow between attempts that copy data', () =>
  withSchedule(daily, async ({ backups, world }) => {
    backups.dumpFails = true
    backups.intended.files.clear()
    await world.pass(10 * minuteMs)
    assert.is(backups.copiedMs.length, 1 + 3)
    assert.is(backups.reported?.incomplete, true)
    assert.is(backups.intended.files.size, 1, 'each attempt replaces the last')
  }))

test('a command that hangs is killed', () =>
  withSchedule(`${daily}\ndata_timeout_ms = "1s"`, async (server) => {
    const save: BackupPorts['save'] = (_, __, signal) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
    server.daemonPorts = { backups: { ...modelBackups(new Session(server)), save } }
    server.backups.intended.files.clear()
    await reboot(server)
    await server.world.pass(30 * minuteMs)
    assert.match(server.backups.reported!.failure!, 'because it hung')
  }))

test.run()
