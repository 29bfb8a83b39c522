/**
 * Transfers: saving, restoring and moving the storage of an instance. The scheduler carries them
 * out. For a file, it exchanges the data with its caller, one piece at a time.
 */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { Bytes, Double, mapOf, named, Uint32, Uint64 } from '../schemas/schema.ts'
import { identified, name } from './fields.ts'

/** The scheduler gives up a save or a restore whose caller is silent for this long. */
export const transferLeaseMs = 20_000

const transfer = Type.Object({
  id: Type.String(),
  index: Uint32,
  /** The instance is stopped from `stopping` to `switching`. */
  phase: Type.Enum([
    'preparing',
    'copying',
    'stopping',
    'finishing',
    'switching',
    'cleaning',
    'ended',
  ]),
  /** Host names. */
  from: Type.Optional(Type.String()),
  to: Type.Optional(Type.String()),
  /** Bytes read so far, and in the volumes. */
  bytes: Uint64,
  total: Uint64,
  /** How long it kept the instance from running. */
  stopped_seconds: Type.Optional(Double),
  /** Why it failed. The instance then has the data that it had before. */
  failure: Type.Optional(Type.Object({ code: Type.String(), message: Type.String() })),
  notes: Type.Array(Type.String()),
})
export interface WorkTransfer extends Static<typeof transfer> {}
export const WorkTransfer = named<WorkTransfer>('Work.Transfer', transfer)

const names = Type.Array(Type.String(), { maxItems: 1000 })

/** The files get their new owner in the phase `finishing`. `switching` lasts until the caller sends a piece. */
const Chown = Type.Object({
  user: Type.String({ minLength: 1 }),
  /** The full names of the services, and of the named storage, whose files she gets. */
  services: names,
  storage: names,
  /** The users who keep their files. An empty name is the scheduler's default user. */
  others: names,
})

export const StartTransfer = answered(
  'START_TRANSFER',
  'Begins to save, restore or move the storage of an instance, or gives it volumes that exist.',
  {
    start_transfer: Type.Object({
      name,
      /** `name` refers to named storage, and `index` is 0. */
      named_storage: Type.Optional(Type.Boolean()),
      /** `save_running` stops no task, so its files are not from one moment. */
      kind: Type.Enum(['save', 'restore', 'move', 'adopt', 'save_running', 'chown']),
      index: Type.Integer({ minimum: 0, maximum: 9999 }),
      /** The id of an agent. Default: the scheduler chooses. */
      to: Type.Optional(Type.String()),
      /** For a restore: the bytes that will come, by directory of the volume, or by `@NAME` for named storage. */
      volumes: Type.Optional(mapOf(Uint64)),
      /** For a save: only these volumes, named in the same way, and only if they have data. */
      only: Type.Optional(Type.Array(Type.String(), { maxItems: 1000 })),
      /** For a restore: the id from START_RESTORE. The files then wait for its step `switch`. */
      restore: Type.Optional(Type.String()),
      /** To adopt: the id of one of the volumes. */
      volume: Type.Optional(Type.String()),
      chown: Type.Optional(Chown),
      /** Refuses a save that would stop a service which cannot start again. Backups set it. */
      unattended: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  { start_transfer: Type.Object({ transfer: WorkTransfer }) },
)

export const ContinueTransfer = answered(
  'CONTINUE_TRANSFER',
  'Exchanges a piece of the data, or cancels a transfer. It waits a moment for news.',
  {
    continue_transfer: Type.Object({
      name,
      id: Type.String(),
      /** The number of the piece that the caller wants or sends, from 0. */
      piece: Type.Optional(Uint64),
      data: Type.Optional(Bytes),
      cancel: Type.Optional(Type.Boolean()),
    }),
  },
  {
    continue_transfer: Type.Object({
      transfer: WorkTransfer,
      /** The piece has been exchanged. Otherwise, send the call again. */
      exchanged: Type.Boolean(),
      data: Type.Optional(Bytes),
    }),
  },
)

export const workTransferCalls = [StartTransfer, ContinueTransfer] as const
