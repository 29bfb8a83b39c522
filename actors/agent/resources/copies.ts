/**
 * Copies of the contents of volumes, for the scheduler (protocol/agent/volume-copies.ts). A helper reads
 * or writes them. New contents grow beside their volumes, and replace the old ones by a rename.
 */
import { posix } from 'node:path'
import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { OpenVolumes, VolumeCopyCall } from '../../../protocol/agent/volume-copies.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { homeLabel } from '../../../protocol/work/index.ts'
import {
  completePath,
  type Owners,
  treePath,
  type VolumesAnswer,
  type VolumesRequest,
  volumesProgram,
} from '../../../src/containers/volumes/index.ts'
import {
  type Context,
  type Disk,
  DiskError,
  type Helper,
  type Host,
} from '../../../src/runtime/index.ts'
import { closedMode } from '../../containers/index.ts'
import { isLive } from '../phases.ts'
import { type AgentState, executorsOf } from '../state.ts'
import { heldBy } from '../usage/held.ts'
import { lastChangeMs } from './last-change.ts'
import { whenWritten } from './operations.ts'
import { hasFilledUp, makeReserves, removeReserves } from './reserves.ts'
import { makeSnapshots, removeSnapshots, rename, swapSnapshots } from './snapshots.ts'
import { changeVolumes, requireVolumes, volumeLocation } from './volumes.ts'

/** Each has a process. */
const COPIES_MAX = 8
/** Then the caller hears that the agent is busy, and can tell that from an agent that is gone. */
const ANSWER_MS = 2000
const ROOM_BYTES = 2 ** 20

/** The calls that belong to a copy. */
type CopyCall = Exclude<VolumeCopyCall, { type: 'CHECK_ROOM' | 'STAT_VOLUMES' }>
type Outcome = Result<object, Failure>
type Respond = (outcome: Outcome) => void

interface Copy {
  helper?: Helper
  volumes: readonly Resource[]
  /** The last call, whose repetitions get its outcome. */
  last?: { readonly key: string; readonly outcome: Promise<Outcome> }
}

/** By id. */
export type Copies = Map<string, Copy>

export function callCopy(
  state: AgentState,
  copies: Copies,
  call: VolumeCopyCall,
  cx: Context,
  respond: Respond,
): void {
  if (call.type === 'CHECK_ROOM') {
    checkRoom(state, call.reserve, cx, respond)
    return
  }
  if (call.type === 'STAT_VOLUMES') {
    statVolumes(state, Object.values(call.volumes), cx, respond)
    return
  }
  // New volumes have their directories then, and destroyed ones cannot return.
  whenWritten(state, () => {
    const copy = copies.get(call.id) ?? { volumes: [] }
    const key = keyOf(call)
    if (copy.last?.key !== key) {
      const early = earlyOutcome(state, copies, copy, call)
      if (early !== undefined) return respond(early)
      // Closing ends a request to the helper, but must wait for a rename.
      const before = call.type === 'CLOSE_VOLUMES' ? copy.helper?.stop() : undefined
      const { volumes } = copy
      const outcome = Promise.all([before, copy.last?.outcome])
        .then(() => carryOut(state, copy, volumes, call, cx))
        .then(ok, (error: Error) =>
          error instanceof HalfSwitched
            ? fail('INTERNAL', { reason: error.message })
            : fail('CONFLICT', { problem: error.message }),
        )
      copy.last = { key, outcome }
      copies.set(call.id, copy)
    }
    const { outcome } = copy.last
    const timer = `copy ${cx.newId()}`
    let isAnswered = false
    cx.after(timer, ANSWER_MS, () => {
      isAnswered = true
      respond(ok({ busy: true }))
    })
    cx.job(
      () => outcome,
      (done) => {
        cx.cancel(timer)
        if (isAnswered || !done.ok) return
        const mayRetry = call.type === 'SWITCH_VOLUMES' || isAboutSnapshots(call)
        if (mayRetry && !done.value.ok && copy.last?.outcome === outcome) delete copy.last
        if (call.type !== 'CLOSE_VOLUMES') return respond(done.value)
        copies.delete(call.id)
        whenWritten(state, () => respond(done.value.ok ? ok(holdingsOf(state)) : done.value))
      },
    )
  })
}

/** It waits for no write, because a full disk holds those up. */
function checkRoom({ options }: AgentState, reserve: string, cx: Context, respond: Respond): void {
  cx.job(
    () => hasFilledUp(options.work_dir, reserve, cx.ports.disk),
    (outcome) => {
      if (outcome.ok) respond(ok(outcome.value ? { full: options.work_dir } : {}))
      else respond(fail('INTERNAL', { reason: outcome.error.message }))
    },
  )
}

function statVolumes(
  state: AgentState,
  ids: readonly string[],
  cx: Context,
  respond: Respond,
): void {
  const paths = state.ledger.total
    .filter(({ disk }) => disk?.persistence !== undefined && ids.includes(disk.persistence.id))
    .map((volume) => volumeLocation(state.options.work_dir, volume).path)
  const { disk, clock } = cx.ports
  cx.job(
    () => lastChangeMs(disk, paths),
    (outcome) => {
      const changedMs = outcome.ok ? outcome.value : undefined
      respond(ok(changedMs === undefined ? {} : { age_ms: Math.max(0, clock.now() - changedMs) }))
    },
  )
}

function isAboutSnapshots({ type }: CopyCall): boolean {
  return type.endsWith('_SNAPSHOTS')
}

/** Calls with the same key are repetitions. */
function keyOf(call: CopyCall): string {
  if (call.type === 'COPY_VOLUMES') return String(call.piece)
  return isAboutSnapshots(call) ? JSON.stringify(call) : call.type
}

/** The answer to a call that cannot be carried out now. */
function earlyOutcome(
  state: AgentState,
  copies: Copies,
  copy: Copy,
  call: CopyCall,
): Outcome | undefined {
  const refused = (problem: string) => fail('CONFLICT', { problem })
  if (call.type === 'CLOSE_VOLUMES') return undefined
  if (call.type === 'COPY_VOLUMES') {
    if (copy.helper === undefined) return refused('the agent has restarted')
    if (call.piece < Number(copy.last?.key)) return refused('the piece is outdated')
    return call.pass === 'final' && isInUse(state, copy.volumes) ? ok({ busy: true }) : undefined
  }
  const volumes: Resource[] = []
  for (const id of Object.values(call.volumes)) {
    const volume = state.ledger.total.find(({ disk }) => disk?.persistence?.id === id)
    if (volume === undefined) return fail('NOT_FOUND', { kind: 'volume', id })
    const obstacle = `${id} is not in the work directory`
    if (volume.disk?.source !== undefined)
      return call.type === 'MAKE_SNAPSHOTS' ? ok({ obstacle }) : refused(obstacle)
    volumes.push(volume)
  }
  copy.volumes = volumes
  const isClone = call.type === 'MAKE_SNAPSHOTS' && call.of === 'present' && !call.check
  const needsUnused = isClone || call.type === 'SWITCH_VOLUMES' || call.type === 'SWAP_SNAPSHOTS'
  if (needsUnused && isInUse(state, volumes)) return ok({ busy: true })
  if (call.type !== 'OPEN_VOLUMES') return undefined
  const running = [...copies.values()].filter(({ helper }) => helper?.hasEnded === false)
  return running.length < COPIES_MAX
    ? undefined
    : refused(`the agent is already copying the storage of ${COPIES_MAX} instances`)
}

function isInUse(state: AgentState, volumes: readonly Resource[]): boolean {
  const ids = volumes.map(({ disk }) => disk?.persistence?.id)
  return executorsOf(state)
    .filter(isLive)
    .some((each) => heldBy(each).some(({ disk }) => disk && ids.includes(disk.persistence?.id)))
}

function holdingsOf({ ledger: { total } }: AgentState) {
  const labels = total.flatMap(({ reservations }) => reservations?.at(-1)?.labels?.labels ?? [])
  return {
    homes: labels.flatMap(({ key, value }) => (key === homeLabel && value) || []),
    volumes: total.flatMap(({ disk }) => disk?.persistence?.id ?? []),
  }
}

async function carryOut(
  state: AgentState,
  copy: Copy,
  resources: readonly Resource[],
  call: CopyCall,
  { ports: { disk, host, random, startHelper } }: Context,
): Promise<object> {
  const { work_dir } = state.options
  const staging = `${work_dir}/volumes/transfers/${call.id}`
  const paths = resources.map((volume) => volumeLocation(work_dir, volume).path)
  const onDisk = { disk, workDir: work_dir, paths }
  const ask = async (request: VolumesRequest) => {
    const answer = (await copy.helper?.ask(request)) as VolumesAnswer
    if ('problem' in answer) throw new Error(answer.problem)
    return answer
  }
  switch (call.type) {
    case 'OPEN_VOLUMES': {
      if (startHelper === undefined) throw new Error('this agent cannot copy volumes')
      const owners = await ownersOf(state, call, host)
      const folders = Object.keys(call.volumes)
      if (call.mode !== 'write') {
        if (call.mode === 'chown') requireUsers(call, owners)
        await requireVolumes(disk, work_dir, resources)
        const volumes = Object.fromEntries(folders.map((folder, at) => [folder, paths[at] ?? '']))
        copy.helper = startHelper(volumesProgram)
        return ask({ type: call.mode, volumes, owners })
      }
      await disk.makeDirectory(`${work_dir}/volumes`)
      await disk.makeDirectory(posix.dirname(staging), closedMode)
      const bytesOf = (at: number) =>
        call.unlimited ? Number.POSITIVE_INFINITY : (resources[at]?.scalar?.value ?? 0) * 2 ** 20
      const volumes = folders.map((folder, at) => ({ folder, bytes: bytesOf(at) }))
      copy.helper = startHelper(volumesProgram)
      await ask({ type: 'write', staging, volumes, owners })
      const isRoot = (await host.user())?.uid === 0
      return isRoot && call.user !== undefined && !owners.user ? { lacks_user: true } : {}
    }
    case 'COPY_VOLUMES': {
      const piece = await ask({ type: 'step', pass: call.pass, data: call.data })
      if (call.pass === 'live' && (call.piece === 0 || piece.last))
        await requireRoom(disk, work_dir)
      return piece
    }
    case 'SWITCH_VOLUMES':
      await exchange(disk, staging, paths)
      return {}
    case 'MAKE_SNAPSHOTS': {
      const { name, of, check = false } = call
      if (of !== 'written') await requireVolumes(disk, work_dir, resources)
      if (of === 'present') {
        if (startHelper === undefined) return { obstacle: 'the agent cannot copy volumes' }
        await disk.makeDirectory(posix.dirname(staging), closedMode)
        const helper = startHelper(volumesProgram)
        copy.helper = helper
        const job = { type: 'clone', staging, paths, check } as const
        const { obstacle } = await ask(job).finally(() => helper.stop())
        if (obstacle !== undefined) return { obstacle }
      }
      if (check) return {}
      await makeSnapshots(onDisk, name, of === 'nothing' ? undefined : staging)
      if (of === 'present') await disk.removeTree(staging)
      return {}
    }
    case 'SWAP_SNAPSHOTS':
      await removeReserves(onDisk)
      await swapSnapshots(onDisk, call)
      if (call.reserve !== undefined) await makeReserves(onDisk, call.reserve, random)
      return {}
    case 'REMOVE_SNAPSHOTS':
      await removeSnapshots(onDisk, call.name)
      return {}
    case 'CLOSE_VOLUMES':
      await copy.helper?.stop()
      await changeVolumes(disk, { remove: [{ path: staging, mounted: false }], make: [] })
      return {}
  }
}

/**
 * After a live pass the tasks stop, and they stay down until the agent has recorded that. Only a write
 * tells whether it can, because file systems keep space for root.
 */
async function requireRoom(disk: Disk, workDir: string): Promise<void> {
  const path = `${workDir}/space-check`
  try {
    await disk.writeFile(path, new Uint8Array(ROOM_BYTES))
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'NO_SPACE')) throw error
    throw new Error(
      `its disk is too full to record the end of a task, so none was stopped: free a few MB in ${workDir}, and try again`,
    )
  } finally {
    await disk.removeTree(path)
  }
}

/** The scheduler must try again, because the former contents may not be in their place. */
class HalfSwitched extends Error {}

/** May be repeated after a crash at any point. */
async function exchange(disk: Disk, staging: string, paths: readonly string[]): Promise<void> {
  const exists = async (path: string) => (await disk.stat(path)) !== undefined
  if (!(await exists(completePath(staging)))) throw new Error('the new contents are lost')
  const all = paths.map((path, at) => {
    const tree = treePath(staging, at)
    return { path, tree, former: `${tree}.former` }
  })
  try {
    for (const { path, tree, former } of all) {
      if (!(await exists(tree))) continue
      if (await exists(path)) await rename(disk, path, former)
      else await disk.makeDirectory(posix.dirname(path), closedMode)
      await rename(disk, tree, path)
    }
  } catch (error) {
    try {
      for (const { path, tree, former } of all) {
        if (!(await exists(tree))) await rename(disk, path, tree)
        if (await exists(former)) await rename(disk, former, path)
      }
    } catch (second) {
      throw new HalfSwitched((second as Error).message)
    }
    throw error
  }
}

/** Without the id of a user who keeps her files, they would be given away too. */
function requireUsers({ user, users }: Payload<typeof OpenVolumes>, owners: Owners): void {
  if (owners.user === undefined)
    throw new Error(`it has no user ${user}, or its agent does not run as root`)
  if (owners.users.length < users.length)
    throw new Error(
      `it lacks one of the users ${users.map(({ name }) => name).join(', ')}: give it as a number in its document`,
    )
}

async function ownersOf(
  { access }: AgentState,
  { user, volume_users, users, trusted }: Payload<typeof OpenVolumes>,
  host: Host,
): Promise<Owners> {
  const own = await host.user()
  const find = async (name: string) => {
    const ofTeams = [...access.acls.teamRoles.values()].map((team) => team?.user)
    const builtIn = [taskUser, ...ofTeams].find((each) => each?.name === name)
    if (builtIn !== undefined) return { uid: builtIn.uid, gid: builtIn.uid }
    const [, uid, gid = uid] = /^(\d+)(?::(\d+))?$/.exec(name) ?? []
    const found = name === '' ? own : await host.user(name)
    if (found !== undefined) return { uid: found.uid, gid: found.gid }
    return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) }
  }
  // It runs all tasks as itself, and can give files to nobody else.
  if (own?.uid !== 0) return { users: [], others: 'trusted' }
  const found = await Promise.all(users.map(({ name }) => find(name)))
  const isInImage = users.some(({ has_image }, at) => has_image && found[at] === undefined)
  const confined = found.some((each) => each?.uid === 0) ? 'any' : isInImage && 'unprivileged'
  const ofVolumes = Object.entries(volume_users ?? {}).map(async ([volume, name]) => {
    const ids = await find(name)
    return [volume, { name, ...(ids && { ids }) }] as const
  })
  return {
    volumeUsers: volume_users && Object.fromEntries(await Promise.all(ofVolumes)),
    user: user === undefined ? undefined : await find(user),
    users: found.flatMap((each) => each ?? []),
    others: trusted ? 'trusted' : confined || 'none',
  }
}
