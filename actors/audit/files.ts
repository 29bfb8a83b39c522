/**
 * The audit records of one master, as lines of JSON in `DAY/SHARE.NUMBER.jsonl`. Each share has its
 * own files, so the largest one can lose its oldest records alone.
 */
import { join } from 'node:path'
import type { AuditQuery, AuditRecord } from '../../protocol/access/audit.ts'
import { readUtf8 } from '../../src/runtime/disk-text.ts'
import { type Disk, DiskError } from '../../src/runtime/ports.ts'
import { inOrder, shareOf } from '../../src/security/audit/index.ts'

export interface Retention {
  /** Days go by their number, not by their age: a clock that is set ahead must not delete them. */
  readonly days: number
  readonly bytes: number
}

interface File {
  readonly day: string
  readonly share: string
  readonly number: number
  bytes: number
  /** Whether it may end within a line. */
  isTorn: boolean
  /** The times of its records, once it is full and has been read. */
  span?: { readonly first: number; readonly last: number }
}

/** What the smallest file takes on a disk. */
const BLOCK_BYTES = 4096
const FILE_BYTES = 256 * 1024

const dayOf = (ms: number) => new Date(ms).toISOString().slice(0, 10)
const sizeOf = ({ bytes }: File) => Math.max(bytes, BLOCK_BYTES)
const oldestFirst = (a: File, b: File) =>
  Number(a.day > b.day) - Number(a.day < b.day) || a.number - b.number

export class AuditFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #retention: Retention
  #listing: Promise<Set<File>> | undefined

  constructor(disk: Disk, directory: string, retention: Retention) {
    this.#disk = disk
    this.#directory = directory
    this.#retention = retention
  }

  /**
   * Resolves when the records are durable, with the shares that have lost records for lack of room.
   * Call it once at a time.
   */
  async append(records: readonly AuditRecord[]): Promise<string[]> {
    const files = await this.#files()
    const texts = new Map<string, string>()
    for (const record of records) {
      const share = shareOf(record).replace(/[^\w-]/g, (each) => `%${each.charCodeAt(0)}`)
      const place = `${dayOf(record.time_ms)}/${share.slice(0, 200)}`
      texts.set(place, `${texts.get(place) ?? ''}${JSON.stringify(record)}\n`)
    }
    for (const [place, text] of texts) {
      const [day = '', share = ''] = place.split('/')
      await this.#write(files, day, share, text)
    }
    return this.#prune(files)
  }

  /** The first matching records, oldest first. */
  async read(query: AuditQuery, countMax: number): Promise<AuditRecord[]> {
    const first = Math.max(query.since_ms ?? 0, query.after?.time_ms ?? 0)
    let found: AuditRecord[] = []
    for (const file of [...(await this.#files())].sort(oldestFirst)) {
      const last = found[countMax - 1]?.time_ms ?? query.until_ms ?? Number.POSITIVE_INFINITY
      const begin = Date.parse(file.day)
      const span = file.span ?? { first: begin, last: begin + 86_400_000 }
      if (span.last < first || span.first > last) continue
      const records = (await this.#recordsIn(file)).filter((each) => matches(each, query))
      found = found.concat(records).sort(inOrder).slice(0, countMax)
    }
    return found
  }

  async #recordsIn(file: File): Promise<AuditRecord[]> {
    const isFull = file.bytes >= FILE_BYTES
    const text = await readUtf8(this.#pathOf(file), this.#disk).catch(unlessMissing(''))
    const records = text.split('\n').flatMap(parsed)
    const times = records.map(({ time_ms }) => time_ms)
    if (isFull) file.span = { first: Math.min(...times), last: Math.max(...times) }
    return records
  }

  async #write(files: Set<File>, day: string, share: string, text: string): Promise<void> {
    const own = [...files].filter((each) => each.day === day && each.share === share)
    const last = own.sort(oldestFirst).at(-1)
    const file =
      last !== undefined && last.bytes < FILE_BYTES
        ? last
        : { day, share, number: (last?.number ?? 0) + 1, bytes: 0, isTorn: false }
    files.add(file)
    const folder = join(this.#directory, day)
    await this.#disk.makeDirectory(folder, 0o700)
    const data = Buffer.from(file.isTorn ? `\n${text}` : text)
    const handle = await this.#disk.open(this.#pathOf(file), 'append')
    try {
      file.isTorn = true
      await handle.append(data)
      await handle.sync()
    } finally {
      await handle.close()
    }
    if (file.bytes === 0)
      for (const each of [folder, this.#directory, join(this.#directory, '..')])
        await this.#disk.syncDirectory(each)
    file.isTorn = false
    file.bytes += data.length
  }

  async #prune(files: Set<File>): Promise<string[]> {
    const days = [...new Set([...files].map(({ day }) => day))].sort()
    for (const day of days.slice(0, -this.#retention.days)) {
      await this.#disk.removeTree(join(this.#directory, day))
      for (const file of files) if (file.day === day) files.delete(file)
    }
    const shortened = new Set<string>()
    for (;;) {
      const sizes = new Map<string, number>()
      for (const file of files) sizes.set(file.share, (sizes.get(file.share) ?? 0) + sizeOf(file))
      if ([...sizes.values()].reduce((a, b) => a + b, 0) <= this.#retention.bytes)
        return [...shortened]
      const [largest] = [...sizes].reduce((a, b) => (b[1] > a[1] ? b : a))
      const oldest = [...files].filter(({ share }) => share === largest).sort(oldestFirst)[0]!
      await this.#disk.removeTree(this.#pathOf(oldest))
      files.delete(oldest)
      shortened.add(largest)
    }
  }

  #files(): Promise<Set<File>> {
    this.#listing ??= this.#list().catch((error: unknown) => {
      this.#listing = undefined
      throw error
    })
    return this.#listing
  }

  async #list(): Promise<Set<File>> {
    const files = new Set<File>()
    const days = await this.#disk.list(this.#directory).catch(unlessMissing<string[]>([]))
    for (const day of days.filter((name) => /^\d{4}-\d\d-\d\d$/.test(name))) {
      for (const name of await this.#disk.list(join(this.#directory, day))) {
        const [, share, number] = /^(.+)\.(\d+)\.jsonl$/.exec(name) ?? []
        const stat = await this.#disk.stat(join(this.#directory, day, name))
        if (share !== undefined && stat !== undefined)
          files.add({ day, share, number: Number(number), bytes: stat.size, isTorn: true })
      }
    }
    return files
  }

  #pathOf({ day, share, number }: File): string {
    return join(this.#directory, day, `${share}.${number}.jsonl`)
  }
}

export function matches(record: AuditRecord, query: AuditQuery): boolean {
  const { since_ms = 0, until_ms = Number.POSITIVE_INFINITY, after, by, of } = query
  const { time_ms, unix_user } = record
  return (
    time_ms >= since_ms &&
    time_ms < until_ms &&
    (after === undefined || inOrder(after, record) < 0) &&
    (by === undefined || [record.by, unix_user, unix_user?.replace(/@[^@]*$/, '')].includes(by)) &&
    (of === undefined || [record.of, record.task].some((text) => text?.includes(of)))
  )
}

/** A crash or a full disk leaves a part of a line. */
function parsed(line: string): AuditRecord[] {
  try {
    const record = JSON.parse(line) as AuditRecord
    return typeof record.time_ms === 'number' && typeof record.of === 'string' ? [record] : []
  } catch {
    return []
  }
}

function unlessMissing<T>(value: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return value
    throw error
  }
}
