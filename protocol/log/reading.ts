/** Between readers and a replica. */
import Type from 'typebox'
import { type Details, type Failure, failure } from '../errors.ts'
import { message, type Payload, type Reply } from '../schemas/message.ts'
import { Bytes, Uint64 } from '../schemas/schema.ts'
import { Ensemble, Generations, Status } from './values.ts'

/**
 * Reader -> replica. The answer describes only what this replica has learned, which may be behind
 * the log.
 */
export const Positions = message(
  'POSITIONS',
  'The positions that can be read from this replica. STORAGE_FAILED if it cannot use its disk.',
  Type.Object({
    /** Answer with `disk_error` instead of refusing. */
    report_disk: Type.Optional(Type.Boolean()),
  }),
  Type.Object({
    status: Status,
    /** First position not truncated. */
    begin: Uint64,
    /** Last position that is learned without a gap; `begin - 1` if there is none. */
    learned: Type.Integer({ minimum: -1 }),
    /** Highest position that this replica has any record of. */
    end: Uint64,
    promised: Uint64,
    generations: Generations,
    /** The nodes of `ensemble`. */
    replicas: Type.Array(Type.String()),
    ensemble: Ensemble,
    /** For how long it has waited for a write to its disk. Only if that is over a second. */
    stalled_ms: Type.Optional(Type.Integer()),
    /**
     * The replica cannot use its disk, and keeps trying. Meanwhile it is RETURNING and has no vote. Its
     * positions match an empty log, and its members come from its settings.
     */
    disk_error: Type.Optional(
      Type.Object({
        /** NO_SPACE: no bytes, inodes or quota are left. Otherwise IO, or DENIED (also if read-only). */
        code: Type.String(),
        /** The directory of the replica. */
        path: Type.String(),
        message: Type.String(),
      }),
    ),
  }),
)

/**
 * Reader -> replica. The answer is an unbroken run of positions that starts at `from`, whatever the
 * writer truncates meanwhile. Otherwise the read fails with LOG_POSITION: a part of the range is not
 * learned, or `from` is truncated. In the second case, the detail `begin` says where the log begins
 * now. A reader that has built a state from earlier entries must discard it and start there, because
 * the missed entries may have removed a part of that state.
 */
export const Read = message(
  'READ',
  'The appended entries of a range (`to` included), as many as fit. Each answer is an unbroken run of at least one position.',
  Type.Object({ from: Uint64, to: Uint64 }),
  Type.Object({
    entries: Type.Array(Type.Object({ position: Uint64, data: Bytes })),
    /** How many positions of the run hold no appended entry. COMPAT(0.9.0): its replicas omit it. */
    skipped: Type.Optional(Uint64),
    /** Where to continue reading; `to + 1` at the end. */
    next: Uint64,
  }),
)

export function truncatedRead(log: string, position: number, begin: number): Failure {
  return failure('LOG_POSITION', { log, position, reason: `the log begins at ${begin}`, begin })
}

/** Whether a read has failed because the log now begins later. */
export function isTruncatedRead({ code, details }: { code: string; details?: unknown }): boolean {
  return code === 'LOG_POSITION' && (details as Details | undefined)?.begin !== undefined
}

/** Whether an answer to `Read` accounts for each position that it covers, once and in order. */
export function isUnbroken(
  { from, to }: Payload<typeof Read>,
  { entries, skipped, next }: Reply<typeof Read>,
): boolean {
  const isOrdered = entries.every(
    ({ position }, index) =>
      position > (entries[index - 1]?.position ?? from - 1) && position < next,
  )
  const isCounted = skipped === undefined || entries.length + skipped === next - from
  return from < next && next <= to + 1 && isOrdered && isCounted
}
