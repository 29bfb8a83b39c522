/** The directory of a computer's regular backups, and the command that saves one. Rule G7 is here. */
import { basename } from 'node:path'
import type { BackupsView } from '../../../../protocol/operator/backups.ts'
import type { Header } from '../../../../src/backup/file.ts'
import type { BackupPorts, FileSystem } from '../../../../src/host/ports/backups.ts'
import type { Session } from '../session.ts'

export const backupsPath = '/mnt/backups'
export const keep = 2
const ofCluster = ['authority', 'scheduler', 'registry']
const dump = 'data:db'

export class Volume {
  /** By name. */
  readonly files = new Map<string, Header>()
  identity: FileSystem
  isFull = false

  constructor(source: string, mount_point = backupsPath) {
    this.identity = { mount_point, type: 'model', source }
  }

  /** The names of the complete backups, the oldest first. */
  get backups(): string[] {
    return [...this.files.keys()].filter((name) => /^meseta-[^.]+\.backup$/.test(name)).sort()
  }
}

export class BackupDirectory {
  /** The empty mount point, on the computer's own disk. */
  readonly beneath = new Volume('root', '/')
  /** Where the operator wants the backups. */
  intended = new Volume('nas:/backups')
  mounted: Volume | undefined = this.intended
  /** Undefined until the operator has set up a schedule. */
  periodMs: number | undefined
  dumpFails = false
  /** When the command began to copy the data of services. */
  readonly copiedMs: number[] = []
  /** What the daemon has last told the leader. */
  reported: BackupsView | undefined

  get present(): Volume {
    return this.mounted ?? this.beneath
  }
}

const errno = (code: string) => Object.assign(new Error(code), { code, syscall: 'model' })

export function modelBackups(session: Session): BackupPorts {
  const { computer, world } = session
  const directory = computer.backups
  /** Each call takes time, in which the mount may change. */
  const reach = () => session.delay().then(() => directory.present)
  const existing = ({ files }: Volume, path: string): Header => {
    const header = files.get(basename(path))
    if (header === undefined) throw errno('ENOENT')
    return header
  }
  return {
    disk: {
      list: async () => [...(await reach()).files.keys()],
      headerOf: async (path) => existing(await reach(), path),
      fileSystemOf: async () => (await reach()).identity,
      async rename(from, to) {
        const volume = await reach()
        volume.files.set(basename(to), existing(volume, from))
        volume.files.delete(basename(from))
        world.meet('a regular backup', computer.name, `${to} on ${volume.identity.source}`)
        if (volume === directory.beneath)
          world.fail('G7', `${computer.name} saves a backup beneath the missing mount`)
      },
      async remove(path) {
        const volume = await reach()
        const before = volume.backups.length
        volume.files.delete(basename(path))
        if (volume.backups.length < Math.min(before, keep))
          world.fail('G7', `${computer.name} deletes ${path}, and has too few complete backups`)
      },
    },
    async save([draft = ''], { onEvent }, signal) {
      const fail = (code: string) => {
        onEvent({ type: 'failed', code, message: code })
        return '1'
      }
      if (computer.view.shared.restoring)
        world.fail('G7', `${computer.name} saves a cluster that is still being restored`)
      await session.delay(500)
      signal.throwIfAborted()
      if (!computer.program('master')?.works) return fail('NO_LEADER')
      const volume = directory.present
      onEvent({ type: 'copying', part: dump })
      directory.copiedMs.push(world.nowMs)
      await session.delay(world.random.int(4000))
      signal.throwIfAborted()
      if (volume.isFull) return fail('BACKUP_DISK_FULL')
      volume.files.set(basename(draft), {
        format: 'meseta backup 1',
        cluster: 'meseta',
        saved: new Date(world.clock.now()).toISOString(),
        parts: directory.dumpFails ? ofCluster : [...ofCluster, dump],
        missing: directory.dumpFails ? [{ name: dump, reason: 'it is down', failed: true }] : [],
      })
      onEvent({ type: 'saved' })
      return directory.dumpFails ? '1' : '0'
    },
  }
}
