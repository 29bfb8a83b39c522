/** The contents of a part in a backup file, and the real ways into a service. */
import { createHash } from 'node:crypto'
import { checkSection, readSection } from '../../sections.ts'
import { restoreDump, saveDump } from '../dump.ts'
import type { SavedData, Subject } from '../part.ts'
import { restoreServiceState } from '../state.ts'
import { type Rename, restoreStorage } from '../storage.ts'
import type { Contents, Sample } from './ports.ts'
import { hasLostQuorum } from './quorum.ts'

/** A whole dump may take hours. */
const SAMPLE_BYTES = 2 ** 20
const SAMPLE_MS = 60_000

export interface Source extends Omit<Subject, 'index'> {
  /** Of the backup file. */
  readonly descriptor: number
  readonly rename?: Rename | undefined
}

export function contentsOf({ source, section, live, left }: SavedData, from: Source): Contents {
  const { descriptor, rename } = from
  const frames = () => readSection(descriptor, section)
  return {
    check: () => checkSection(descriptor, section),
    send: (to, document, restore) =>
      restoreStorage({ ...from, ...to }, frames, {
        document,
        restore,
        rename,
        only: live?.volumes,
        left,
      }),
    load: (to, taskId) =>
      (source === 'state' ? restoreServiceState : restoreDump)({ ...from, ...to, taskId }, frames),
    savedSample() {
      const sampler = new Sampler()
      for (const frame of frames()) if (!sampler.add(frame)) break
      return sampler.finish()
    },
    sample: (of, taskId) => sampleDump({ ...from, ...of, taskId }),
    hasLostQuorum: (count) => hasLostQuorum({ ...from, index: undefined }, count),
  }
}

async function sampleDump(subject: Subject): Promise<Sample | undefined> {
  const sampler = new Sampler()
  const enough = new AbortController()
  const timer = setTimeout(() => enough.abort(), SAMPLE_MS)
  const signal = AbortSignal.any([subject.signal, enough.signal])
  const write = (data: Uint8Array) => void (sampler.add(data) || enough.abort())
  const hasSucceeded = await saveDump({ ...subject, signal }, { write }).then(
    () => true,
    () => false,
  )
  clearTimeout(timer)
  subject.signal.throwIfAborted()
  const sample = sampler.finish()
  return hasSucceeded || !sample.isWhole ? sample : undefined
}

class Sampler {
  readonly #hash = createHash('sha256')
  #bytes = 0

  /** Returns whether it takes more. */
  add(data: Uint8Array): boolean {
    this.#hash.update(data.subarray(0, Math.max(0, SAMPLE_BYTES - this.#bytes)))
    this.#bytes += data.length
    return this.#bytes <= SAMPLE_BYTES
  }

  finish(): Sample {
    const bytes = this.#bytes
    return { digest: this.#hash.digest('hex'), bytes, isWhole: bytes <= SAMPLE_BYTES }
  }
}
