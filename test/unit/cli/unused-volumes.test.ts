/** What commands say about the volumes that they leave, and about those that others have left. */

import { homeLabel } from '../../../protocol/work/index.ts'
import { CommandError } from '../../../src/base/command-error.ts'
import { keptDataNote } from '../../../src/cli/commands/service/storage.ts'
import { orphanNotices } from '../../../src/health/unused-volumes.ts'
import { volumesOnAgents } from '../../../src/host/authority/lost-volumes.ts'
import { deleteData } from '../../../src/submit/storage.ts'
import {
  findOrphanedVolumes,
  orphanedVolumesOf,
  unusedVolumeWarnings,
} from '../../../src/submit/unused-volumes.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('cli: unused volumes')

const role = 'services'
const volumes = { 'db-0-aaaaaaaa-data': 10 }
const homes = [{ id: 'db-0-aaaaaaaa', index: 0, agent_id: 'h3', hostname: 'h3', volumes }]
const named = [{ name: 'media', role, location: { volume: 'media.named-0-aaaaaaaa-data' } }]

const labelsOf = (id: string) => ({ labels: [{ key: homeLabel, value: id.replace(/-data$/, '') }] })

/** @param hosts the ids of the volumes on each */
function clientWith(hosts: Record<string, string[]>) {
  const agents = Object.entries(hosts).map(([hostname, ids]) => ({
    agent_info: { hostname, id: { value: hostname } },
    total_resources: ids.map((id) => ({
      name: 'disk',
      type: 'SCALAR',
      scalar: { value: 10 },
      reservations: [{ type: 'DYNAMIC', role, labels: labelsOf(id) }],
      disk: { persistence: { id }, volume: { container_path: 'data', mode: 'RW' } },
    })),
  }))
  const answer = async () => ({
    get_agents: { agents },
    get_storage: { role, homes },
    forget_storage: { role, homes },
    get_named_storage: { storage: [] },
  })
  return { request: answer, master: answer, scheduler: { send: answer }, subjects: {} }
}

test('a removed service names its unused volume beside the one that it keeps', async () => {
  const client = clientWith({ h2: ['db-0-bbbbbbbb-data'], h3: Object.keys(volumes) })
  const [kept, unused, ...rest] = (await keptDataNote(client, 'db')).split('\n')
  assert.match(kept, 'stays on h3')
  assert.match(unused, /db-0-bbbbbbbb-data on h2, which may have newer data/)
  assert.match(unused, /service adopt db 0 --volume db-0-bbbbbbbb-data.*volume rm db-0-bbbbbbbb/)
  assert.equal(rest, [])
})

test('a wipe names only the unused volumes of its service, or of its instance', async () => {
  const unused = ['db-0-bbbbbbbb-data', 'db-1-bbbbbbbb-data', 'media.named-0-bbbbbbbb-data']
  const others = ['db2-0-bbbbbbbb-data', 'logs.named-0-bbbbbbbb-data', 'by-hand']
  const client = clientWith({
    h2: [...unused, ...others],
    h3: [...Object.keys(volumes), 'media.named-0-aaaaaaaa-data'],
  })
  const data = { service: 'db', role, homes, named }
  const namedFor = async (index?: number) =>
    (await unusedVolumeWarnings(client, data, index)).map((line) => /volume (\S+) on/.exec(line)[1])
  assert.equal(await namedFor(), unused)
  assert.equal(await namedFor(1), ['db-1-bbbbbbbb-data'])

  client.request = () => Promise.reject(new CommandError('TIMEOUT', 'no master leads'))
  assert.equal(await namedFor(), [])
})

test('a wipe on a lost host says how to go on with its data, if that returns', async () => {
  const notes: string[] = []
  await deleteData(clientWith({}), { name: 'db' }, { note: (line: string) => notes.push(line) })
  assert.match(notes[0], /volume rm db-0-aaaaaaaa-data.*adopt db 0 --volume db-0-aaaaaaaa-data/)
})

test('the volumes of a removed service are named, except the one that it gets back', async () => {
  const orphans = ['db-0-bbbbbbbb-data', 'media.named-0-bbbbbbbb-data']
  const others = ['web-0-bbbbbbbb-data', 'by-hand']
  const client = clientWith({ h2: [...orphans, ...others], h3: Object.keys(volumes) })
  const { agents } = (await client.master()).get_agents
  const find = () => findOrphanedVolumes(client, agents, [{ name: 'web' }])
  const [ofService, ofStorage, ...rest] = orphanNotices(await find())
  assert.is(
    ofService.cause,
    `the removed service db has left the unused volume ${orphans[0]} on h2`,
  )
  assert.match(
    ofService.next,
    /apply db again.*adopt db 0 --volume db-0-b.*limit.*volume rm db-0-b/,
  )
  assert.match(ofService.next, 'meseta service storage db')
  assert.match(ofStorage.next, `storage adopt media --volume ${orphans[1]}`)
  assert.equal(rest, [])

  client.scheduler.send = () => Promise.reject(new CommandError('DENIED', 'not for this login'))
  assert.equal(await find(), [])
})

test('a question about one removed service names only its unused volumes', async () => {
  const client = clientWith({
    h2: ['db-0-bbbbbbbb-data', 'web-0-bbbbbbbb-data', 'media.named-0-bbbbbbbb-data'],
    h3: Object.keys(volumes),
  })
  const namedFor = async (name: string) =>
    (await orphanedVolumesOf(client, name)).map(({ volume }) => volume)
  assert.equal([await namedFor('db'), await namedFor('other')], [['db-0-bbbbbbbb-data'], []])
})

test('"host lost" waits for a scheduler, and names the volumes without one too', async () => {
  const client = clientWith({ h2: ['db-1-bbbbbbbb-data', 'by-hand'] })
  const frameworks = [{ framework_info: { name: 'services' } }]
  const known = { ...(await client.master()), get_services: { services: [{ name: 'db' }] } }
  client.master = async () => ({ ...known, get_frameworks: { frameworks } })
  client.request = () => Promise.reject(new CommandError('NO_RESPONDERS', 'none leads yet'))
  client.scheduler.send = async () => known
  const notes: string[] = []
  const listed = async () =>
    (await volumesOnAgents(client, ['h2', 'h3'], (line) => notes.push(line))).map(
      ({ text }) => text,
    )
  const ofMaster = ['db-1-bbbbbbbb-data (instance 1 of db)', 'by-hand (role services)']
  assert.equal(
    [await listed(), notes],
    [[...ofMaster, 'db-0-aaaaaaaa-data (instance 0 of db)'], []],
  )

  client.scheduler.send = client.request
  assert.equal(await listed(), ofMaster)
  assert.match(notes[0], 'may be incomplete')
})

test.run()
