/** An open file of the in-memory disk. */

import { inOrder } from '../../base/in-order.ts'
import { DiskError, type FileHandle } from '../../runtime/ports.ts'
import { type FileChange, type FileMode, requireMode } from '../storage/disk.ts'
import type { DiskCalls, DiskOperation } from './memory-calls.ts'
import type { FileNode } from './memory-tree.ts'
import type { Volume } from './memory-volume.ts'

export class MemoryHandle implements FileHandle {
  readonly #calls: DiskCalls
  readonly #volume: Volume
  readonly #file: FileNode
  readonly #path: string
  readonly #mode: FileMode
  /** The process that opened it. The handle dies with it. */
  readonly #incarnation: number
  #open = true
  /** Changes keep their order even if their latencies differ. */
  readonly #inOrder = inOrder()
  readonly #reads = new Set<Promise<unknown>>()

  constructor(calls: DiskCalls, volume: Volume, file: FileNode, path: string, mode: FileMode) {
    this.#calls = calls
    this.#volume = volume
    this.#file = file
    this.#path = path
    this.#mode = mode
    this.#incarnation = calls.incarnation
  }

  read(position: number, length: number): Promise<Uint8Array> {
    return this.#read('read', () => this.#file.content.read(position, length))
  }

  write(position: number, data: Uint8Array): Promise<void> {
    const copy = data.slice()
    return this.#change('write', () => this.#volume.write(this.#file, this.#path, position, copy))
  }

  append(data: Uint8Array): Promise<void> {
    const copy = data.slice()
    return this.#change('append', () =>
      this.#volume.write(this.#file, this.#path, this.#file.content.size, copy),
    )
  }

  truncate(size: number): Promise<void> {
    return this.#change('truncate', () => this.#volume.truncate(this.#file, size))
  }

  size(): Promise<number> {
    return this.#read('stat', () => this.#file.content.size)
  }

  sync(): Promise<void> {
    const { content } = this.#file
    return this.#inOrder(() =>
      this.#call(
        'sync',
        () => content.sync(),
        () => content.failSync(),
      ),
    )
  }

  close(): Promise<void> {
    return this.#inOrder(async () => {
      if (this.#calls.timing.takesTime) await this.#awaitReads()
      this.#open = false
    })
  }

  /** Node closes a file only after the operations that are under way. */
  async #awaitReads(): Promise<void> {
    await Promise.allSettled(this.#reads)
    await this.#calls.timing.step()
  }

  #read<T>(operation: DiskOperation, effect: () => T): Promise<T> {
    const read = this.#call(operation, effect)
    const forget = () => this.#reads.delete(read)
    this.#reads.add(read)
    read.then(forget, forget)
    return read
  }

  async #change(operation: FileChange, effect: () => void): Promise<void> {
    requireMode(this.#path, this.#mode, operation)
    const call = operation === 'truncate' ? 'truncate' : 'write'
    await this.#inOrder(() => this.#call(call, effect))
  }

  #call<T>(operation: DiskOperation, effect: () => T, onFault?: () => void): Promise<T> {
    const checked = (): T => {
      if (this.#open) return effect()
      throw new DiskError('IO', this.#path, `file is closed: ${this.#path}`)
    }
    return this.#calls.run(operation, this.#path, checked, onFault, this.#incarnation)
  }
}
