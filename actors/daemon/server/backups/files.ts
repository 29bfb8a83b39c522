/**
 * The regular backups of one server, in a directory that it may share with people and other servers.
 * Nothing here blocks, because the directory is often on another machine.
 */
import { join } from 'node:path'
import { serviceData, standsFor } from '../../../../src/backup/data/part.ts'
import type { Header, MissingPart } from '../../../../src/backup/file.ts'
import type { BackupDisk } from '../../../../src/host/ports/backups.ts'

export interface BackupFile {
  readonly path: string
  readonly savedMs: number
  /** False if the data of some service could not be saved. */
  readonly isComplete: boolean
}

/** `meseta backup save` cannot find a part whose nodes are all down, and leaves it out. */
const requiredParts = ['authority', 'scheduler', 'registry']
const namePattern = /^meseta-(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d)Z-(.+?)(\.incomplete)?\.backup$/

export class BackupFiles {
  /** Where a backup is until it is checked. */
  readonly draft: string
  readonly #disk: BackupDisk
  readonly #directory: string
  readonly #owner: string

  /** @param owner ends the names of the files, and differs for every server */
  constructor(disk: BackupDisk, directory: string, owner: string) {
    this.draft = join(directory, `.meseta-${owner}.draft`)
    this.#disk = disk
    this.#directory = directory
    this.#owner = owner
  }

  /** The newest first. A file from the future does not count, or a wrong clock would stop the backups. */
  async list(nowMs: number): Promise<BackupFile[]> {
    return (await this.#disk.list(this.#directory))
      .flatMap((name) => {
        const [, hour, minute, second, owner, incomplete] = namePattern.exec(name) ?? []
        const savedMs = Date.parse(`${hour}:${minute}:${second}Z`)
        const isOwn = owner === this.#owner && savedMs <= nowMs
        return isOwn ? { path: join(this.#directory, name), savedMs, isComplete: !incomplete } : []
      })
      .sort((a, b) => b.savedMs - a.savedMs)
  }

  /**
   * Makes the draft the newest backup, and only then deletes those beyond `keep`.
   * @param intervalMs an incomplete backup that is younger is only an earlier attempt at this one
   * @throws if the draft is damaged, or lacks a part that every cluster has
   */
  async add(nowMs: number, keep: number, intervalMs = 0): Promise<string> {
    const header = await this.#disk.headerOf(this.draft)
    const parts = header?.parts
    const missing = requiredParts.find((name) => !parts?.includes(name))
    if (header === undefined || missing !== undefined) {
      await this.#disk.remove(this.draft)
      throw new Error(parts ? `no node with the part ${missing} answers` : 'the file is damaged')
    }
    const time = new Date(nowMs).toISOString().replaceAll(/:|\.\d+/g, '')
    const mark = header.missing?.some(({ failed }) => failed) ? '.incomplete' : ''
    const path = join(this.#directory, `meseta-${time}-${this.#owner}${mark}.backup`)
    await this.#disk.rename(this.draft, path)
    const [, previous] = await this.list(nowMs)
    // Otherwise a few attempts would displace the backups of many days.
    if (previous && !previous.isComplete && nowMs - previous.savedMs < intervalMs) {
      const attempt = await this.#disk.headerOf(previous.path)
      if (attempt?.parts.every((name) => header.parts.includes(name)))
        await this.#disk.remove(previous.path)
    }
    await this.#prune(await this.list(nowMs), header, keep)
    return path
  }

  /** Deletes the files beyond `keep` whose parts have enough newer copies. */
  async #prune(files: readonly BackupFile[], newest: Header, keep: number): Promise<void> {
    const wanted = [...newest.parts, ...(newest.missing ?? []).map(({ name }) => name)]
    const copiesToKeep = (part: string): number => {
      // The last copy of a state stays, since its nodes may only be down.
      if (!standsFor(serviceData.kind, part)) return 1
      return wanted.some((name) => standsFor(name, part)) ? keep : 0
    }
    const copies = new Map<string, number>()
    for (const [position, { path }] of files.entries()) {
      const parts = (await this.#disk.headerOf(path))?.parts
      const isSpare = parts?.every((name) => (copies.get(name) ?? 0) >= copiesToKeep(name))
      if (position >= keep && isSpare) await this.#disk.remove(path)
      else for (const name of parts ?? []) copies.set(name, (copies.get(name) ?? 0) + 1)
    }
  }

  /** The parts of an incomplete backup that have failed. */
  async failuresIn({ path }: BackupFile): Promise<MissingPart[]> {
    return ((await this.#disk.headerOf(path))?.missing ?? []).filter(({ failed }) => failed)
  }
}
