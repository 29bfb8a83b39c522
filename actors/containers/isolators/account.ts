/**
 * A built-in user, whom no host or image knows. Many programs look up their own user, so the container
 * gets copies of /etc/passwd and /etc/group with one more line.
 */
import { ok } from '../../../protocol/result.ts'
import type { Mount, Ports } from '../../../src/runtime/index.ts'
import type { BuiltInUser } from '../config.ts'
import { restoreCovers } from '../covers.ts'
import type { Isolator } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-mounts.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { destroyProgram } from '../programs.ts'
import { readText, writeText } from '../record.ts'

interface AccountConfig extends BuiltInUser {
  readonly hasImage: boolean
}

const program = 'account'
const files = ['passwd', 'group'] as const
/** A cache of the host would answer before the files are read. */
const nameCache = '/run/nscd'
const watchMs = 5000

export const account: Isolator<AccountConfig> = {
  name: program,
  plan({ builtInUser, container }, { missing }) {
    const hasImage = container?.mesos?.image !== undefined
    return ok(
      builtInUser && missing.mounts === undefined ? { ...builtInUser, hasImage } : undefined,
    )
  },
  async prepare(config, { run, ports }, { image }) {
    const { disk } = ports
    const mounts: Mount[] = []
    for (const file of files) {
      const text = image ? (image.accounts?.[file] ?? '') : await readText(`/etc/${file}`, ports)
      // A mount needs a file to cover.
      if (image || text !== '') mounts.push(await writeCopy(file, text, config, run, ports))
    }
    if (image || (await disk.stat(nameCache)) === undefined) return { mounts }
    const source = `${setupPath(run)}/empty`
    await disk.makeDirectory(source, 0o755)
    return { mounts: [...mounts, { source, target: nameCache, readOnly: true }] }
  },
  watch: {
    everyMs: ({ hasImage }) => (hasImage ? 2 ** 30 : watchMs),
    atEnd: false,
    async exceeded(config, run, ports) {
      if (!config.hasImage) await restoreMounts(config, run, ports)
      return undefined
    },
  },
  destroy: (_config, run, ports) => destroyProgram(program, run, ports),
}

async function writeCopy(
  file: (typeof files)[number],
  text: string,
  { name, uid, hasImage }: AccountConfig,
  run: ContainerPaths,
  { disk }: Ports,
): Promise<Mount> {
  // The file has no way to write a colon.
  const home = hasImage ? sandboxPath : run.sandbox.includes(':') ? '/' : run.sandbox
  const own = file === 'passwd' ? `${name}:x:${uid}:${uid}::${home}:/bin/sh` : `${name}:x:${uid}:`
  const others = text.split('\n').filter((line) => {
    const [user, , id] = line.split(':')
    return line !== '' && user !== name && id !== String(uid)
  })
  const source = copyPath(run, file)
  await writeText(disk, source, `${[...others, own].join('\n')}\n`, 0o644)
  return { source, target: `/etc/${file}`, readOnly: true }
}

function copyPath(run: ContainerPaths, file: string): string {
  return `${setupPath(run)}/${file}`
}

/** `useradd` replaces the files of the host, and the kernel then removes all mounts over the old ones. */
async function restoreMounts(
  config: AccountConfig,
  run: ContainerPaths,
  ports: Ports,
): Promise<void> {
  const { disk } = ports
  for (const file of files) {
    const [ofHost, copy] = await Promise.all([
      disk.stat(`/etc/${file}`),
      disk.stat(copyPath(run, file)),
    ])
    if (ofHost === undefined || copy === undefined) continue
    // A file that is moved into place keeps its old mtime.
    if ((ofHost.ctimeMs ?? ofHost.mtimeMs) <= copy.mtimeMs) continue
    const text = await readText(`/etc/${file}`, ports)
    await restoreCovers([await writeCopy(file, text, config, run, ports)], program, run, ports)
  }
}
