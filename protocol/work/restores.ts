/**
 * Restores of a service's data that can fail without harm. The present data is set aside, and comes
 * back unless the caller commits the restore.
 */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { named, Uint32 } from '../schemas/schema.ts'
import { identified, name } from './fields.ts'
import { homeIds, ReplacedData } from './services.ts'

/** The scheduler reverts a restore whose caller is silent for this long. */
export const restoreLeaseMs = 20_000
/** How many earlier restores of the same data can be undone. */
export const replacedDataMax = 3

/** `name` refers to named storage. */
const named_storage = Type.Optional(Type.Boolean())

/** By a directory of the host's agent. */
const fullDisk = Type.Object({ hostname: Type.String(), path: Type.String() })
export type FullDisk = Static<typeof fullDisk>

export function fullDisksText(disks: readonly FullDisk[]): string {
  return disks
    .map(({ hostname, path }) => `the disk with ${path} on ${hostname} ran full`)
    .join(', and ')
}

const restore = Type.Object({
  id: Type.String(),
  /** The instances are stopped in `switching` and in `reverting`. */
  phase: Type.Enum([
    'preparing',
    'checking',
    'switching',
    'switched',
    'loading',
    'committed',
    'reverting',
    'reverted',
  ]),
  /** Some of the data could not be set aside, so a failure may leave it half restored. */
  in_place: Type.Optional(Type.Boolean()),
  /** Why it is reverted. */
  failure: Type.Optional(Type.String()),
  /** Those that were full while the service had the new data. */
  full_disks: Type.Optional(Type.Array(fullDisk)),
  notes: Type.Array(Type.String()),
})
export interface WorkRestore extends Static<typeof restore> {}
export const WorkRestore = named<WorkRestore>('Work.Restore', restore)

export const StartRestore = answered(
  'START_RESTORE',
  'Begins to replace the data of a service. Nothing changes before the step `switch`.',
  {
    start_restore: Type.Object({
      name,
      /** Only with the source `replaced`. */
      named_storage,
      /**
       * `storage`: transfers bring the files. `dump` and `state`: the caller loads the data into
       * running instances. `replaced`: the data that an earlier restore has replaced.
       */
      source: Type.Enum(['storage', 'dump', 'state', 'replaced']),
      /** The instances that get a dump. Default: all. */
      indexes: Type.Optional(Type.Array(Uint32, { maxItems: 10_000 })),
      /**
       * For a state that has lost most of its replicas, and so cannot answer on a copy. The volume
       * `data` of each instance starts empty.
       */
      empty: Type.Optional(Type.Boolean()),
      /** Of the replaced data. Default: the last. */
      number: Type.Optional(Uint32),
      /** Takes replaced data although some of its volumes are gone. Those keep their present data. */
      partial: Type.Optional(Type.Boolean()),
      /**
       * The ids of the homes that the caller has found lost. The restore fails rather than replace their
       * data, and its commit ends the marks of MARK_RESTORE.
       */
      lost: Type.Optional(homeIds),
    }),
    ...identified,
  },
  { start_restore: Type.Object({ restore: WorkRestore }) },
)

export const ContinueRestore = answered(
  'CONTINUE_RESTORE',
  'Keeps a restore open, and takes it to its next step. A repeated call has no further effect.',
  {
    continue_restore: Type.Object({
      name,
      named_storage,
      id: Type.String(),
      /** Send `load` before the first write to the running instances. */
      step: Type.Optional(Type.Enum(['switch', 'load', 'commit', 'revert'])),
      /** For `commit`: the replaced data has no value. */
      discard: Type.Optional(Type.Boolean()),
      /** For `commit`: reverts instead if a disk is full. Repeat the call until the phase changes. */
      check_room: Type.Optional(Type.Boolean()),
    }),
  },
  { continue_restore: Type.Object({ restore: WorkRestore }) },
)

export const DiscardReplacedData = answered(
  'DISCARD_REPLACED_DATA',
  'Deletes the data that restores of a service or of named storage have replaced.',
  {
    discard_replaced_data: Type.Object({
      name,
      named_storage,
      /** Default: all. */
      number: Type.Optional(Uint32),
    }),
    ...identified,
  },
  { discard_replaced_data: Type.Object({ discarded: Type.Array(ReplacedData) }) },
)

export const StartProvisionalVolumes = member(
  'START_PROVISIONAL_VOLUMES',
  'Lets a service whose volumes are lost start on empty ones, to load a dump or a state. Unless a restore commits, it gets the lost ones back.',
  {
    start_provisional_volumes: Type.Object({
      name,
      /** The ids of its lost homes, and of the locations of its lost named storage. */
      lost: homeIds,
      /** Goes on even if they come back. */
      force: Type.Optional(Type.Boolean()),
    }),
    ...identified,
  },
  Type.Object({}),
)

export const ContinueProvisionalVolumes = answered(
  'CONTINUE_PROVISIONAL_VOLUMES',
  'Keeps the provisional volumes of a service. The scheduler deletes them 20 s after the last call.',
  {
    continue_provisional_volumes: Type.Object({
      name,
      /** Gives the service these lost homes back now. */
      revert: Type.Optional(homeIds),
    }),
  },
  {
    continue_provisional_volumes: Type.Object({
      /** The lost homes that it gets back, or has got back. It is `reverting` until its tasks have ended. */
      reverts: Type.Array(
        Type.Object({
          id: Type.String(),
          phase: Type.Enum(['reverting', 'reverted']),
          failure: Type.String(),
        }),
      ),
    }),
  },
)

export const workRestoreCalls = [
  StartRestore,
  ContinueRestore,
  DiscardReplacedData,
  StartProvisionalVolumes,
  ContinueProvisionalVolumes,
] as const
