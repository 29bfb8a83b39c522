/** `meseta backup extract`: what comes out of a backup without a cluster. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { inPieces, Parts } from '../../actors/scheduler/core/store-parts.ts'
import { pack } from '../../protocol/encoding/codec.ts'
import { Draft } from '../../src/backup/archive.ts'
import { restoreAs } from '../../src/backup/data/copy-service.ts'
import { serviceData } from '../../src/backup/data/part.ts'
import { documentIn, sentFilesIn, servicesIn } from '../../src/backup/documents.ts'
import { extractToFile, extractToStream, findData } from '../../src/backup/extract.ts'
import { decodeBackup, encodeBackup } from '../../src/backup/file.ts'
import { withBackup } from '../../src/backup/index.ts'
import { decodeState, originOfState } from '../../src/backup/state-file.ts'
import { checkArchive } from '../../src/backup/storage/reading.ts'
import { clientOf } from '../../src/cluster/connection.ts'
import { nextPiece } from '../../src/containers/volumes/items.ts'
import { VolumeReader } from '../../src/containers/volumes/reader.ts'
import { attachmentsText } from '../../src/submit/attached-files.ts'
import { renderDocuments } from '../../src/submit/exporting.ts'
import { packFiles, sendFiles } from '../../src/submit/local-files.ts'
import { readWork } from '../../src/submit/reading.ts'
import { bytesText } from '../../src/terminal/amounts.ts'
import { start } from '../support/restore-world.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('extracting from a backup')
const { signal } = new AbortController()

async function backupWith(source: string, frames: readonly Uint8Array[]) {
  const directory = temporaryDirectory('extract')
  const path = join(directory, 'backup')
  const output = join(directory, 'output')
  const draft = new Draft(path)
  const section = await draft.add(async (writer) => {
    for (const frame of frames) writer.write(frame)
  })
  const parts = [{ name: 'data:db', kind: 'data', content: { service: 'db', source, section } }]
  await draft.finish(encodeBackup({ cluster: 'meseta', saved: '2030-01-01T00:00:00Z', parts }))
  draft.discard()
  const extract = (use) =>
    withBackup(path, '', (backup, descriptor) =>
      use({ data: findData(backup, 'db', undefined), saved: backup.saved, descriptor, signal }),
    )
  return {
    directory,
    path,
    output,
    section,
    extract,
    toFile: () => extract((extraction) => extractToFile(extraction, output)),
    toBytes: () => extract((extraction) => buffer(extractToStream(extraction))),
  }
}

const rows = [Buffer.from('first row\n'), Buffer.from([0, 255, 10])]

test('a dump comes out as it was printed, in a file that only its owner reads', async () => {
  const { toFile, toBytes, output } = await backupWith('dump', rows)
  await toFile()
  assert.equal([fs.readFileSync(output), await toBytes()], Array(2).fill(Buffer.concat(rows)))
  assert.is(fs.statSync(output).mode & 0o777, 0o600)
})

test('a dump that is damaged at its end gives no byte, and replaces no file', async () => {
  const { directory, path, output, section, extract, toFile } = await backupWith('dump', rows)
  const whole = fs.readFileSync(path)
  const last = section.start + section.length - 1
  fs.writeFileSync(path, whole.with(last, whole[last]! ^ 1))
  fs.writeFileSync(output, 'mine')
  const first = extract((extraction) => extractToStream(extraction).next())
  assert.is(await first.catch(({ code }) => code), 'DAMAGED')
  assert.is(await toFile().catch(({ code }) => code), 'DAMAGED')
  assert.is(fs.readFileSync(output, 'utf8'), 'mine')
  assert.equal(fs.readdirSync(directory).sort(), ['backup', 'output'])
})

test('storage becomes an archive that tar and "service restore" read', async () => {
  const data = temporaryDirectory('volume')
  fs.writeFileSync(join(data, 'photo'), 'pixels')
  const items = new VolumeReader({ data }, { users: [], others: 'trusted' }).pass(true)
  const { toFile, toBytes, output } = await backupWith('storage', [nextPiece(items).data])
  await toFile()
  assert.is((await checkArchive(output, async () => {})).saved, '2030-01-01T00:00:00Z')
  const input = await toBytes()
  assert.is(String(execFileSync('tar', ['-xO', 'volumes/data/photo'], { input })), 'pixels')
})

test('a state becomes a file that "store restore" reads', async () => {
  const variables = ['a', 'b', 'c'].map((name) => ({ name, value: Buffer.from(name) }))
  const pages = [variables.slice(0, 2), variables.slice(2)].map((page) => pack(page).slice())
  const { toFile, output } = await backupWith('state', pages)
  await toFile()
  const descriptor = fs.openSync(output, 'r')
  assert.equal([...decodeState(descriptor, output)], variables)
  assert.equal(originOfState(descriptor, output), { service: 'db', saved: '2030-01-01T00:00:00Z' })
  fs.closeSync(descriptor)
})

test('a refusal says why the backup has no such data', () => {
  const part = (service: string, index: number) => ({
    name: `data:${service}:${index}`,
    kind: 'data',
    content: { service, index },
  })
  const variables = [{ name: 'service/web' }]
  const backup = {
    parts: [
      ...[part('shop/db', 0), part('shop/db', 1), part('cache', 1)],
      { kind: 'scheduler', content: { variables } },
    ],
    missing: [{ name: 'data:cache:0', reason: 'it is not running', failed: true }],
  }
  const outcome = (service: string, index?: number) => {
    try {
      return String(findData(backup, service, index).index)
    } catch ({ message, advice }) {
      return `${message}. ${advice}`
    }
  }
  assert.equal([outcome('shop/db', 1), outcome('cache', 1)], ['1', '1'])
  assert.match(outcome('shop/db'), /give an index.* 0, 1/)
  assert.match(outcome('shop/db', 2), /no instance 2/)
  assert.match(outcome('db'), /whole name: shop\/db/)
  assert.match(outcome('cache'), /give an index/)
  assert.match(outcome('cache', 0), /lacks data:cache:0: it is not running/)
  assert.match(outcome('web'), /no data of web.*--document/)
})

test('a document is the one that the scheduler had in effect', async () => {
  const { w, save } = await start()
  for (const command of ['sleep 1000', 'sleep 2000']) {
    await w.apply({ service: { web: { command } } })
    await w.reaches('web', 'running')
  }
  await w.call({ type: 'REVERT_SERVICE', revert_service: { name: 'web' } })
  await w.call({ type: 'SCALE_SERVICE', scale_service: { name: 'web', count: 2 } })
  const backup = { parts: [(await save()).part] }
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'web' } })
  assert.equal([get_service.document.command, get_service.document.count], ['sleep 1000', 2])
  assert.equal(documentIn(backup, 'web'), get_service.document)
  assert.equal([servicesIn(backup), documentIn(backup, 'db')], [['web'], undefined])
})

async function connect({ world }) {
  const connection = await world.run(world.broker.transport('admin').connect({ name: 'command' }))
  return clientOf(connection, 'meseta', 5000, world.ports('admin'))
}

test('a copy of a removed service gets the files that the scheduler has deleted', async () => {
  const { w, save } = await start()
  const client = await connect(w)
  const directory = temporaryDirectory('source')
  const db = { command: 'true', count: 0, storage: 10, files: { conf: './work.json' } }
  fs.writeFileSync(join(directory, 'work.json'), JSON.stringify({ service: { db } }))
  const sent = await packFiles(readWork([join(directory, 'work.json')]))
  await w.world.run(sendFiles(client, sent))
  await w.apply(sent.documents)
  const backup = { parts: [(await save()).part] }
  await w.call({ type: 'REMOVE_SERVICE', remove_service: { name: 'db' } })
  await w.world.advance(130_000)
  assert.match(await w.apply(sent.documents).catch(({ message }) => message), 'does not have')

  const parts = [{ name: 'data:db', content: { service: 'db', source: 'storage' } }]
  // It ends before the data, which needs a real agent.
  const said: string[] = []
  const terminal = { note: (line: string) => said.push(line) }
  const restore = { client, terminal, signal: AbortSignal.abort('enough') }
  assert.is(await w.world.run(restoreAs('copy', backup, parts, restore)).catch(String), 'enough')
  const { get_service } = await w.call({ type: 'GET_SERVICE', get_service: { name: 'copy' } })
  assert.equal(get_service.document.files, sent.documents.service.db.files)
  assert.match(said.at(-1), /copy stays, without the data .*Remove it before you repeat.*rm copy/)
})

test('an interrupted restore of a dump says that its copy stays, and may start empty', async () => {
  const { w } = await start()
  await w.apply({ service: { db: { command: 'true', count: 0, storage: 10 } } })
  const parts = [{ name: 'data:db:0', content: { service: 'db', source: 'dump', index: 0 } }]
  const said: string[] = []
  const terminal = { note: (line: string) => said.push(line) }
  const restore = { client: await connect(w), terminal, signal: AbortSignal.abort('enough') }
  await w.world.run(restoreAs('copy', { parts: [] }, parts, restore)).catch(String)
  assert.match(said.at(-1), /copy stays.*may start empty.*service rm copy && .*wipe copy --yes/)
})

test('an extracted document brings its files, also in a role and at their limit', async () => {
  const { w, save } = await start()
  const client = await connect(w)
  const source = temporaryDirectory('source')
  const elsewhere = temporaryDirectory('elsewhere')
  fs.writeFileSync(join(source, 'large'), randomBytes(7 * 2 ** 20))
  fs.writeFileSync(join(source, 'small'), 'text')
  const web = { command: 'true', user: 'web', count: 0, files: { large: './large' } }
  const sidecar = { logs: { command: 'true', user: 'web', files: { small: './small' } } }
  const work = JSON.stringify({ service: { 'shop/web': { ...web, sidecar } } })
  fs.writeFileSync(join(source, 'work.json'), work)
  const sent = await packFiles(readWork([join(source, 'work.json')]))
  await w.world.run(sendFiles(client, sent))
  await w.apply(sent.documents)
  const backup = { parts: [(await save()).part] }

  const document = documentIn(backup, 'shop/web')
  const text =
    renderDocuments('service', new Map([['shop/web', document]]), 'table') +
    attachmentsText(sentFilesIn(backup, 'shop/web', document))
  const applied = (contents: string) => {
    fs.writeFileSync(join(elsewhere, 'web.toml'), contents)
    return packFiles(readWork([join(elsewhere, 'web.toml')]))
  }
  const addressesOf = ({ files }) => files.map(([name, { address }]) => `${name} ${address}`)
  for (const contents of [text, text.replaceAll('\n', '\r\n')]) {
    const again = await applied(contents)
    assert.equal([again.documents, addressesOf(again)], [sent.documents, addressesOf(sent)])
  }
  assert.throws(
    () => applied(text.slice(0, -9)),
    /web.toml: the line with the contents .* is damaged/,
  )
})

test('of a record in pieces, only the confirmed ones count', () => {
  const parts = new Parts()
  const stored = new Map<string, Uint8Array>()
  const write = (command: string, isConfirmed: boolean) => {
    const versions = [{ number: 1, template: { command } }]
    const record = { document: {}, count: 1, target: 1, padding: 'x'.repeat(600_000), versions }
    const commit = parts.commit('service/a', inPieces(pack(record)), 'w', () => crypto.randomUUID())
    for (const [{ name }, value] of commit.parts) stored.set(name, value)
    if (isConfirmed) stored.set('service/a', pack(commit.head))
    const variables = [...stored].map(([name, value]) => ({ name, value }))
    return documentIn({ parts: [{ kind: 'scheduler', content: { variables } }] }, 'a').command
  }
  assert.equal([write('1', true), write('2', true), write('3', false)], ['1', '2', '2'])
})

test('a backup of release 0.3.0 has its documents', () => {
  const file = new URL('../data/cluster-0.3.0.backup', import.meta.url)
  const { value: backup } = decodeBackup(fs.readFileSync(file), 'example')
  const [name] = servicesIn(backup)
  assert.ok(documentIn(backup, name).command)
})

test('sizes tell an empty dump from a small one', () => {
  assert.equal([0, 1, 1023, 3500, 2 ** 20 - 1, 1.25 * 2 ** 20].map(bytesText), [
    ...['0 bytes', '1 byte', '1023 bytes', '3.4 KB', '1 MB', '1.25 MB'],
  ])
  const saved = { source: 'dump', section: { length: 40 } }
  assert.is(serviceData.describe(saved), 'its dump, 40 bytes compressed')
})

test.run()
