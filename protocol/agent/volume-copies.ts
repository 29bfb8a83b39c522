/**
 * The calls by which the scheduler copies the contents of volumes (work/transfers.ts). They arrive
 * on `agentCall`. Agents refuse them from logins, and gateways do not pass them on. Each may be
 * repeated.
 */
import Type, { type Static } from 'typebox'
import { type AnyOf, member, validator } from '../schemas/family.ts'
import { Bytes, Double, mapOf, Uint64 } from '../schemas/schema.ts'

const id = Type.String({ pattern: '^[\\w-]{1,64}$' })
/** Ids of volumes, by the directory that the service's document names. */
const volumes = mapOf(Type.String())

export const OpenVolumes = member(
  'OPEN_VOLUMES',
  'Begins to read volumes, or to write new contents beside them.',
  {
    id,
    /** With `chown`, a final pass gives `user` all files but those of `users`. */
    mode: Type.Enum(['read', 'write', 'chown']),
    volumes,
    /** Of the main task, unless its image decides that. */
    user: Type.Optional(Type.String()),
    /** For a move, whose volumes may belong to several services: the same for each volume. */
    volume_users: Type.Optional(mapOf(Type.String())),
    /** Of all tasks. */
    users: Type.Array(Type.Object({ name: Type.String(), has_image: Type.Boolean() })),
    /** Otherwise the copy is limited to what those users could read and create. */
    trusted: Type.Boolean(),
    /** The new contents may be larger than their volumes, as the saved ones were. */
    unlimited: Type.Optional(Type.Boolean()),
  },
  /** `lacks_user`: this host does not know `user`, so files cannot follow it. */
  Type.Object({ lacks_user: Type.Optional(Type.Boolean()) }),
)

const copiedPiece = Type.Object({
  /** Send the call again. */
  busy: Type.Optional(Type.Boolean()),
  data: Type.Optional(Bytes),
  /** The pass is over, or the new contents are complete. */
  last: Type.Optional(Type.Boolean()),
  /** Of files, in this piece and in the volumes. */
  bytes: Type.Optional(Uint64),
  total: Type.Optional(Uint64),
  /** Files that could not keep their owner or mode. */
  changed: Type.Optional(Uint64),
})
export type CopiedPiece = Static<typeof copiedPiece>

export const CopyVolumes = member(
  'COPY_VOLUMES',
  'Reads the next piece of a pass, or writes a piece. With neither, it keeps the copy open.',
  {
    id,
    /** Counts the calls. */
    piece: Uint64,
    /** A final pass waits until no task uses the volumes. `only` is a whole copy that does not wait. */
    pass: Type.Optional(Type.Enum(['live', 'final', 'only'])),
    data: Type.Optional(Bytes),
  },
  copiedPiece,
)

export const SwitchVolumes = member(
  'SWITCH_VOLUMES',
  'Exchanges the contents of unused volumes for the new ones: of all, or of none if it fails.',
  { id, volumes },
  Type.Object({ busy: Type.Optional(Type.Boolean()) }),
)

const snapshot = Type.String({ pattern: '^[\\w-]{1,100}$' })
/** Ends the name of a snapshot that only holds room on the disk, for the revert of a restore. */
export const reserveSuffix = '-reserve'
const busy = Type.Optional(Type.Boolean())

export const MakeSnapshots = member(
  'MAKE_SNAPSHOTS',
  'Puts other contents beside each volume. They stay until they are removed, or their volume is.',
  {
    id,
    volumes,
    name: snapshot,
    /** `written`: what this copy has got. `present`: a copy of the volumes, once they are unused. */
    of: Type.Enum(['written', 'present', 'nothing']),
    /** Only looks for an obstacle. */
    check: Type.Optional(Type.Boolean()),
  },
  /** `obstacle`: why there is none, such as a lack of room. */
  Type.Object({ busy, obstacle: Type.Optional(Type.String()) }),
)

export const SwapSnapshots = member(
  'SWAP_SNAPSHOTS',
  'Gives unused volumes the contents of the snapshot `take`. Their present ones become the snapshot `keep`.',
  {
    id,
    volumes,
    take: snapshot,
    keep: snapshot,
    /** Leaves alone the volumes that lack `take`. */
    if_exists: Type.Optional(Type.Boolean()),
    /** The name of a reserve to make. Every swap removes the earlier ones of its volumes. */
    reserve: Type.Optional(snapshot),
  },
  Type.Object({ busy }),
)

export const RemoveSnapshots = member(
  'REMOVE_SNAPSHOTS',
  'Deletes a snapshot of each volume.',
  { id, volumes, name: snapshot },
  Type.Object({ busy }),
)

export const CheckRoom = member(
  'CHECK_ROOM',
  'Asks whether the disk is full, or has been so full that the agent needed a reserve.',
  { reserve: snapshot },
  /** `full`: the work directory, if so. */
  Type.Object({ full: Type.Optional(Type.String()) }),
)

export const StatVolumes = member(
  'STAT_VOLUMES',
  'Asks how long ago a file in these volumes was last changed.',
  { volumes },
  /** Absent if the agent cannot read them. */
  Type.Object({ age_ms: Type.Optional(Double) }),
)

export const CloseVolumes = member(
  'CLOSE_VOLUMES',
  'Ends a copy, and deletes the contents that are in no volume.',
  { id },
  /** The volumes and the labelled reservations that the agent has on its disk. */
  Type.Object({ homes: Type.Array(Type.String()), volumes: Type.Array(Type.String()) }),
)

export const volumeCopyCalls = [
  OpenVolumes,
  CopyVolumes,
  SwitchVolumes,
  MakeSnapshots,
  SwapSnapshots,
  RemoveSnapshots,
  CheckRoom,
  StatVolumes,
  CloseVolumes,
] as const
export type VolumeCopyCall = AnyOf<typeof volumeCopyCalls>
export const validateVolumeCopyCall = validator(volumeCopyCalls, { noun: 'call' })
