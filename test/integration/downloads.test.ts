/** Downloads from real servers, and archives as other systems write them. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { open } from 'node:fs/promises'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32, deflateRawSync, gzipSync } from 'node:zlib'
import { cached } from '../../src/containers/fetcher/cache.ts'
import { download } from '../../src/containers/fetcher/download.ts'
import { preload } from '../../src/containers/fetcher/http.ts'
import { cacheEntry } from '../../src/containers/fetcher/index.ts'
import { unpack } from '../../src/containers/fetcher/unpack.ts'
import { assert, suite } from '../support/suite.ts'

const test = suite('downloads')
const slow = { timeoutMs: 120_000 }

let directory = ''
const servers: Server[] = []
test.before.each(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'meseta-downloads-'))
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name]
})
test.after.each(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
  fs.rmSync(directory, { recursive: true })
})

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function get(url: string, stallMs = 100_000): Promise<Buffer> {
  const path = join(directory, 'download')
  const file = await open(path, 'w+')
  await download(url, { file, directory }, stallMs).finally(() => file.close())
  return fs.readFileSync(path)
}

const failure = (work: Promise<unknown>) =>
  work.then(
    () => 'none',
    ({ message }) => message,
  )

test('a file arrives as stored, whatever its Content-Encoding', slow, async () => {
  await preload()
  const stored = gzipSync('hello')
  const host = await serve((_, answer) =>
    answer.writeHead(200, { 'content-encoding': 'gzip' }).end(stored),
  )
  assert.ok((await get(`http://${host}/a.gz`)).equals(stored))
})

test('a download that breaks off starts again from the beginning', slow, async () => {
  let requests = 0
  const host = await serve((_, answer) => {
    if (requests++ > 0) answer.end('new')
    else answer.writeHead(200, { 'content-length': 99 }).write('old part', () => answer.destroy())
  })
  assert.is(String(await get(`http://${host}/a`)), 'new')
})

test('redirects are followed, and a login stays with its server', slow, async () => {
  const logins: unknown[] = []
  const other = await serve(({ headers, url }, answer) => {
    logins.push(headers.authorization)
    answer.end(url)
  })
  const host = await serve(({ headers, url }, answer) => {
    logins.push(headers.authorization)
    const far = Buffer.from(`http://${other}/ü`).toString('latin1')
    answer.writeHead(302, { location: url === '/a' ? '/b' : far }).end()
  })
  assert.is(decodeURI(String(await get(`http://ann:p%40ss@${host}/a`))), '/ü')
  const login = `Basic ${btoa('ann:p@ss')}`
  assert.equal(logins, [login, login, undefined])
})

test('http_proxy gets plain requests with its login, on any port', slow, async () => {
  const proxy = await serve(({ url, headers }, answer) =>
    answer.end(`${url} ${headers['proxy-authorization']}`),
  )
  const direct = await serve((_, answer) => answer.end('direct'))
  Object.assign(process.env, { http_proxy: `ann:secret@${proxy}`, no_proxy: direct })
  const url = 'http://files.invalid:6000/a?b'
  assert.is(String(await get(url)), `${url} Basic ${btoa('ann:secret')}`)
  assert.is(String(await get(`http://${direct}/a`)), 'direct')
})

test('a download ends if its server is silent, or too slow', slow, async () => {
  const silent = await serve(() => {})
  assert.match(await failure(get(`http://${silent}/a`, 100)), '/a: no data for 0.1 s')
  const dripping = await serve((_, answer) => answer.write('x'))
  assert.match(await failure(get(`http://${dripping}/a`, 1100)), /\/a: .* for 1.1 s$/)
})

test('the cache takes over the download of a fetcher that was killed', slow, async () => {
  const part = `${cacheEntry(directory, 'address')}.part`
  fs.writeFileSync(part, 'half')
  fs.utimesSync(part, 0, 0)
  const file = await cached(
    'address',
    { directory, bytesMax: 100 },
    { matches: async () => true, load: (own) => own.writeFile('whole') },
  )
  await file.close()
  assert.is(fs.readFileSync(cacheEntry(directory, 'address'), 'utf8'), 'whole')
})

// ---- archives

const windows = 0
const unix = 3
type ZipEntry = { name: string; data?: string; mode?: number; method?: number; crc?: number }

/** Without the flag for UTF-8, as Windows and macOS write them. A character of a name is a byte. */
function zip(system: number, entries: readonly ZipEntry[]): string {
  const numbers = (size: number, ...values: number[]) =>
    Buffer.concat(
      values.map((value) => {
        const bytes = Buffer.alloc(size)
        bytes.writeUIntLE(value, 0, size)
        return bytes
      }),
    )
  let files = Buffer.alloc(0)
  let index = Buffer.alloc(0)
  for (const { name, data = '', mode = 0, method = 8, crc = crc32(data) } of entries) {
    const path = Buffer.from(name, 'latin1')
    const packed = deflateRawSync(data)
    const common = Buffer.concat([
      numbers(2, 20, 0, method, 0, 0x21),
      numbers(4, crc, packed.length, data.length),
      numbers(2, path.length, 0),
    ])
    const start = [numbers(4, 0x02014b50), numbers(1, 20, system), common]
    const end = [numbers(2, 0, 0, 0, 0, mode), numbers(4, files.length), path]
    index = Buffer.concat([index, ...start, ...end])
    files = Buffer.concat([files, numbers(4, 0x04034b50), common, path, packed])
  }
  const counts = numbers(2, 0, 0, entries.length, entries.length)
  const end = [
    numbers(4, 0x06054b50),
    counts,
    numbers(4, index.length, files.length),
    numbers(2, 0),
  ]
  fs.writeFileSync(join(directory, 'a.zip'), Buffer.concat([files, index, ...end]))
  return join(directory, 'a.zip')
}

const read = (name: string | Buffer) =>
  fs.readFileSync(Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(name)]), 'utf8')

test('a ZIP archive from Windows has its directories and its names', slow, async () => {
  const archive = zip(windows, [
    { name: 'app\\' },
    { name: 'app\\Gr\x94\xe1e.txt', data: 'code page 437' },
    { name: 'app\\large', data: 'Deflate64', method: 9 },
  ])
  await unpack('zip', archive, directory)
  assert.equal([read('app/Größe.txt'), read('app/large')], ['code page 437', 'Deflate64'])
})

test('a ZIP archive from Unix or macOS keeps names, permissions and links', slow, async () => {
  const archive = zip(unix, [
    { name: Buffer.from('日本/run').toString('latin1'), data: 'UTF-8', mode: 0o104755 },
    { name: 'caf\xe9', data: 'Latin-1' },
    { name: 'link', data: 'a\\b', mode: 0o120777 },
    { name: 'a\\b', data: 'backslash' },
  ])
  await unpack('zip', archive, directory)
  const names = ['日本/run', Buffer.from('caf\xe9', 'latin1'), 'link']
  assert.equal(names.map(read), ['UTF-8', 'Latin-1', 'backslash'])
  assert.is(fs.statSync(join(directory, '日本/run')).mode & 0o7777, 0o755)
})

test('a ZIP archive that is damaged, or leads out of the sandbox, is refused', slow, async () => {
  const sandbox = join(directory, 'sandbox')
  fs.mkdirSync(sandbox)
  const refusal = (system: number, ...entries: ZipEntry[]) =>
    failure(unpack('zip', zip(system, entries), sandbox))
  assert.match(await refusal(unix, { name: 'a', data: 'x', crc: 1 }), 'a: its content is damaged')
  assert.match(await refusal(windows, { name: '..\\out' }), 'is outside the sandbox')
  const link = { name: 'up', data: '..', mode: 0o120777 }
  assert.match(await refusal(unix, link, { name: 'up/out' }), 'cannot unpack a.zip: up:')
  assert.equal(fs.readdirSync(directory).sort(), ['a.zip', 'sandbox'])
})

test('tar archives keep their names, and the permissions of the sandbox stay', slow, async () => {
  const source = join(directory, 'source')
  fs.mkdirSync(source)
  fs.chmodSync(source, 0o777)
  const name = `${'ü'.repeat(80)}.txt`
  for (const format of ['pax', 'gnu']) {
    fs.writeFileSync(join(source, name), format)
    const archive = join(directory, 'a.tar.zst')
    execFileSync('tar', ['--zstd', `--format=${format}`, '-cf', archive, '-C', source, '.'])
    await unpack('tar', archive, directory)
    assert.is(read(name), format)
    assert.is(fs.statSync(directory).mode & 0o777, 0o700)
  }
})

test.run()
