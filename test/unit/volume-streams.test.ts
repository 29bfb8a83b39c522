/** The contents of volumes as a stream, between real directories. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { removeTreeSync } from '../../src/adapters/storage/remove-tree.ts'
import { pack } from '../../src/backup/storage/packing.ts'
import { ArchiveReader } from '../../src/backup/storage/reading.ts'
import { chownVolumes } from '../../src/containers/volumes/chown.ts'
import type { Entry, Item } from '../../src/containers/volumes/items.ts'
import { type Owners, ownership } from '../../src/containers/volumes/owners.ts'
import { VolumeReader } from '../../src/containers/volumes/reader.ts'
import { VolumeWriter } from '../../src/containers/volumes/writer.ts'
import { rootProblem } from '../support/needs.ts'
import { assert, suite } from '../support/suite.ts'
import { temporaryDirectory } from '../support/temp.ts'

const test = suite('streams of volumes')
const directory = temporaryDirectory('streams')
const trusted: Owners = { users: [], others: 'trusted' }
const user = { uid: 1000, gid: 1000 }
const member: Owners = { user, users: [user], others: 'none' }

function writerIn(name: string, owners: Owners): VolumeWriter {
  const volumes = [{ folder: 'data', bytes: 2 ** 22 }]
  return new VolumeWriter({ type: 'write', staging: join(directory, name), volumes, owners })
}

function entry(path: string, kind: Entry['kind'], more: Partial<Entry> = {}): Entry {
  return { type: 'entry', volume: 'data', path, kind, mode: 0o755, ...user, mtime: 1, ...more }
}

test('the final pass sends only the blocks that have changed', () => {
  const source = join(directory, 'source')
  fs.mkdirSync(source)
  fs.writeFileSync(join(source, 'log'), Buffer.alloc(2 ** 20, 1))
  const reader = new VolumeReader({ data: source }, trusted)
  const writer = writerIn('copy', trusted)
  const blocksOfPass = (isFinal: boolean) => {
    const items = [...reader.pass(isFinal)].filter((item): item is Item => item !== undefined)
    for (const item of items) writer.take(item)
    return items.filter(({ type }) => type === 'block').length
  }
  assert.is(blocksOfPass(false), 4)
  fs.appendFileSync(join(source, 'log'), 'more')
  fs.renameSync(join(source, 'log'), join(source, 'old'))
  assert.is(blocksOfPass(true), 1)
  const copy = join(directory, 'copy/0')
  assert.equal(fs.readdirSync(copy), ['old'])
  assert.ok(fs.readFileSync(join(copy, 'old')).equals(fs.readFileSync(join(source, 'old'))))
})

/** Copies a volume that a program in Python has filled. Returns the output of `find` in the copy. */
function copied(name: string, program: string, ...find: string[]): string[] {
  const source = join(directory, `${name}-source`)
  fs.mkdirSync(source)
  try {
    execFileSync('python3', ['-c', `import os, struct${program}`], { cwd: source })
    const writer = writerIn(name, trusted)
    for (const item of new VolumeReader({ data: source }, trusted).pass(true))
      if (item) writer.take(item)
    return String(execFileSync('find', [join(directory, name, '0'), ...find]))
      .trim()
      .split('\n')
      .sort()
  } finally {
    for (const each of [source, join(directory, name)]) removeTreeSync(each)
  }
}

test('a tree that is deeper than PATH_MAX is copied and removed', () => {
  const program = `
for _ in range(45): os.mkdir('d' * 200); os.chdir('d' * 200)
open('a', 'w').write('row'); os.link('a', 'b'); os.symlink('a', 'c')`
  const found = copied('deep', program, '-mindepth', '46', '-printf', '%f %y %n %s\n')
  assert.equal(found, ['a f 2 3', 'b f 2 3', 'c l 1 1'])
})

test('hard links into a volume that is left out are restored with their data', async () => {
  const [downloads, data, archive] = ['downloads', 'media', 'both.tar'].map((name) =>
    join(directory, name),
  )
  for (const each of [downloads, data]) fs.mkdirSync(each)
  const film = Buffer.alloc(600_001, 'frame')
  fs.writeFileSync(join(downloads, 'film'), film)
  for (const name of ['a', 'b']) fs.linkSync(join(downloads, 'film'), join(data, name))
  fs.writeFileSync(join(data, 'c'), 'after')
  await pack({ downloads, data }, archive, async () => {})
  const reader = new ArchiveReader(archive)
  const writer = writerIn('linked', trusted)
  for (const item of reader.items(new Map([['data', 'data']]))) if (item) writer.take(item)
  reader.close()
  const restored = (name: string) => join(directory, 'linked/0', name)
  assert.ok(fs.readFileSync(restored('a')).equals(film))
  assert.is(fs.statSync(restored('b')).ino, fs.statSync(restored('a')).ino)
  assert.is(fs.readFileSync(restored('c'), 'utf8'), 'after')
})

test('a tree of thousands of levels is read', () => {
  const source = join(directory, 'levels')
  try {
    execFileSync('mkdir', ['-p', source + '/d'.repeat(6000)])
    const items = [...new VolumeReader({ data: source }, trusted).pass(true)]
    assert.is(items.filter((item) => item?.type === 'entry').length, 6001)
  } finally {
    // Node takes far longer.
    execFileSync('rm', ['-rf', source])
  }
})

test('nobody gains access to a file by the loss of its ACL', () => {
  const program = `
def acl(name, user, group, mask, others):
    open(name, 'w')
    entries = [(1, 6, -1), (2, user, 1001), (4, group, -1), (16, mask, -1), (32, others, -1)]
    packed = b''.join(struct.pack('<HHi', *each) for each in entries)
    os.setxattr(name, 'system.posix_acl_access', struct.pack('<I', 2) + packed)
os.mkdir('a'); os.mkdir('b')
acl('a/one-writes', user=6, group=4, mask=6, others=4)
acl('b/only-one', user=6, group=0, mask=6, others=0)
acl('all-but-one', user=0, group=4, mask=4, others=4)`
  const found = copied('acls', program, '-type', 'f', '-printf', '%f %m\n')
  assert.equal(found, ['all-but-one 600', 'one-writes 644', 'only-one 600'])
})

test('no entry gets outside its volume, and a member gets no devices', () => {
  const writer = writerIn('guarded', member)
  writer.take(entry('', 'directory'))
  writer.take(entry('link', 'symlink', { target: directory }))
  for (const path of ['..', '../out', '/out', 'link/out', './out'])
    assert.throws(() => writer.take(entry(path, 'directory')), /not in a directory of its volume/)
  assert.throws(() => writer.take(entry('link', 'directory')), /EEXIST/)
  assert.throws(() => writer.take(entry('disk', 'block')), /only an administrator/)
})

test("a member's files get neither foreign owners nor their setuid bits", () => {
  const planted = entry('sh', 'file', { uid: 0, gid: 0, mode: 0o6755 })
  assert.equal(ownership(member, undefined, planted), { ...user, mode: 0o755, isChanged: true })
  assert.is(ownership(trusted, undefined, planted).mode, 0o6755)
})

const app = (id?: number) => ({ data: { name: 'app', ids: id && { uid: id, gid: id } } })
const from = (id?: number) => ({ type: 'begin', volumes: {}, user, volume_users: app(id) })

test("in a move, files follow a user only in that user's volumes", () => {
  const owners = { ...trusted, user: { uid: 998, gid: 998 }, volumeUsers: app(998) }
  const uidIn = (volume: string) =>
    ownership(owners, from(1000), entry('a', 'file', { volume })).uid
  assert.equal([uidIn('data'), uidIn('db 0 rows')], [998, 1000])
})

test('a move is refused if only one of its hosts knows the user', () => {
  const move = (before?: number, after?: number) => () =>
    writerIn(`${before}-${after}`, { ...trusted, volumeUsers: app(after) }).take(from(before))
  assert.throws(move(undefined, 105), /only the new host has the user app/)
  assert.throws(move(105, undefined), /only the old host has the user app/)
  assert.not.throws(move(undefined, undefined))
})

test('one pass makes a whole copy while a task deletes and replaces files', () => {
  const source = join(directory, 'running')
  fs.mkdirSync(join(source, 'later'), { recursive: true })
  for (const name of ['a', 'b']) fs.writeFileSync(join(source, name), name)
  const writer = writerIn('running-copy', trusted)
  for (const item of new VolumeReader({ data: source }, trusted).pass(true, true)) {
    if (item) writer.take(item)
    if (item?.type !== 'entry' || item.path !== 'a') continue
    fs.rmSync(join(source, 'b'))
    // The same inode, with another name and content.
    fs.renameSync(join(source, 'a'), join(source, 'later/c'))
    fs.writeFileSync(join(source, 'later/c'), 'c')
  }
  const copy = join(directory, 'running-copy/0')
  assert.ok(writer.isComplete)
  assert.equal(fs.readdirSync(copy), ['a', 'later'])
  assert.is(fs.readFileSync(join(copy, 'later/c'), 'utf8'), 'c')
})

const asRoot = test.skipIf(rootProblem())

asRoot('a new owner gets no file outside the volume, and none of a user who stays', () => {
  const script = `mkdir -p owned/data; cd owned; touch outside data/own data/other
    ln outside data/hard; ln -s ../outside data/soft; ln data/own data/twin
    perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => "data/socket") or die'
    chown -hR 1001 .; chown 1002 data/other; chmod 4755 data/own`
  execFileSync('sh', ['-ec', script], { cwd: directory })
  const data = join(directory, 'owned/data')
  Array.from(chownVolumes({ data }, user, [{ uid: 1002, gid: 1002 }]))
  const ownersOf = (...names: string[]) => names.map((name) => fs.lstatSync(join(data, name)).uid)
  assert.equal(ownersOf('.', 'own', 'twin', 'soft', 'socket'), [1000, 1000, 1000, 1000, 1000])
  assert.equal(ownersOf('../outside', 'other'), [1001, 1002])
  assert.is(fs.statSync(join(data, 'own')).mode & 0o7777, 0o755)
})

test.run()
