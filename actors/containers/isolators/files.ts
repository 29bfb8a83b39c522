/**
 * The `files` of a service or job (protocol/work/task-files.ts). Each task gets copies of its own:
 *
 * | path of the volume | where the copy is |
 * | --- | --- |
 * | relative | in the sandbox |
 * | absolute | in the setup directory, from where it is mounted into the image |
 * | absolute, with `into_storage` | in the setup directory, from where storage-files.ts copies it |
 * | any, if a secret was substituted | in memory (secrets.ts), from where it is mounted, or those files are linked |
 */
import { createHash } from 'node:crypto'
import { posix } from 'node:path'
import { err, ok } from '../../../protocol/result.ts'
import {
  type FilesVolume,
  filesOfVolume,
  type PackedEntry,
  unpackEntries,
} from '../../../protocol/work/task-files.ts'
import type { Mount } from '../../../src/runtime/index.ts'
import { substituteAll } from '../../../src/workloads/substitution.ts'
import type { ContainerConfig } from '../config.ts'
import { readSentFile } from '../file-requests.ts'
import { makeInSandbox, type SandboxFolders } from '../folders.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import { sandboxPath } from '../launchers/oci-mounts.ts'
import type { RelativeMount } from '../launchers/working-directory.ts'
import { setupPath } from '../paths.ts'
import { readSecretVariables, secretMode, secretsPath } from './secrets.ts'
import { linksOf, makeTarget, targetOf } from './volumes.ts'

export const files: Isolator<{ readonly volumes: number }> = {
  name: 'files',
  plan(containerConfig, _support, { sandbox }) {
    const all = volumesOf(containerConfig)
    for (const { volume } of all) {
      const path = volume.container_path
      const target = targetOf(volume, sandbox)
      if (!target.ok) return err(`the files at ${path} ${target.error}`)
      if (posix.isAbsolute(path) && !hasImage(containerConfig))
        return err(`the files at ${path} need an image, or a path in the sandbox`)
    }
    return ok(all.length === 0 ? undefined : { volumes: all.length })
  },
  async prepare(_config, context) {
    const { run, containerConfig, user, ports } = context
    const { disk } = ports
    const sandbox = { disk, sandbox: run.sandbox, owner: user.ids }
    const links = linksOf(containerConfig, run)
    const mounts: Mount[] = []
    const relativeMounts: RelativeMount[] = []
    for (const { volume, content, number } of volumesOf(containerConfig)) {
      const path = posix.normalize(volume.container_path).replace(/(?<=.)\/$/, '')
      const given = await entriesOf(content, path, context)
      const { entries, withSecret } = content.substitute
        ? await substituted(given, path, context)
        : { entries: given, withSecret: new Set<string>() }
      const isAbsolute = posix.isAbsolute(path)
      const target = isAbsolute ? path : posix.join(run.sandbox, path)
      let source = target
      if (withSecret.size > 0 || isAbsolute) {
        const folder = `${withSecret.size > 0 ? secretsPath(run) : setupPath(run)}/files`
        source = `${folder}/${number}`
        await disk.makeDirectory(folder, 0o700)
        await write(entries, source, { ...sandbox, sandbox: folder }, secretMode(containerConfig))
      }
      if (source === target || !hasImage(containerConfig)) {
        // A volume or a secret takes the place of what a folder has at its path.
        const isFree = (below: string) =>
          !links.some((link) => `${posix.join(target, below)}/`.startsWith(`${link}/`))
        const own = entries.filter((each) => each.path === '' || isFree(each.path))
        await write(own, target, sandbox, 0o644, (below) =>
          withSecret.has(below) ? posix.join(source, below) : undefined,
        )
      }
      if (!hasImage(containerConfig) || content.into_storage) continue
      if (source !== target) {
        await makeTarget(target, entries[0]?.data === undefined, sandbox, true)
        mounts.push({ source, target, readOnly: content.read_only === true })
      }
      if (!isAbsolute)
        relativeMounts.push({
          source,
          target: path,
          readOnly: false,
          mayHide: false,
          replaces: true,
        })
    }
    return { mounts, relativeMounts }
  },
}

function hasImage({ container }: ContainerConfig): boolean {
  return container?.mesos?.image !== undefined
}

/** Folders before what is below them, so that a single file can replace one of theirs. */
function volumesOf({ container }: ContainerConfig) {
  return (container?.volumes ?? [])
    .flatMap((volume, number) => {
      const content = filesOfVolume(volume)
      return content === undefined ? [] : { volume, content, number }
    })
    .sort((a, b) => a.volume.container_path.length - b.volume.container_path.length)
}

async function entriesOf(
  { sha256, content = '', executable = false }: FilesVolume,
  path: string,
  context: IsolatorContext,
): Promise<readonly PackedEntry[]> {
  if (sha256 === undefined) return [{ path: '', data: Buffer.from(content), executable }]
  const bytes = await readSentFile(sha256, context)
  const isIntact = createHash('sha256').update(bytes).digest('hex') === sha256
  const entries = isIntact ? unpackEntries(bytes) : err('its checksum does not match')
  if (entries.ok) return entries.value
  throw new Error(`the source of ${path} is invalid: ${entries.error}`)
}

async function substituted(given: readonly PackedEntry[], path: string, context: IsolatorContext) {
  const { run, containerConfig, support, ports } = context
  const own = containerConfig.command?.environment?.variables ?? []
  const secrets = new Map(Object.entries(await readSecretVariables(run, ports.disk)))
  const plain = new Map([
    ...Object.entries(support.variables ?? {}),
    ['MESOS_SANDBOX', hasImage(containerConfig) ? sandboxPath : run.sandbox],
    ...own.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value] as const])),
  ])
  let hasSecret = false
  const variables = {
    names: [...plain.keys(), ...secrets.keys()],
    valueOf(name: string) {
      hasSecret ||= secrets.has(name)
      return secrets.get(name) ?? plain.get(name)
    },
  }
  const entries = substituteAll(given, variables)
  if (!entries.ok) throw new Error(`${path}${entries.error}`)
  const withSecret = given.filter((entry) => {
    hasSecret = false
    substituteAll([entry], variables)
    return hasSecret
  })
  return { entries: entries.value, withSecret: new Set(withSecret.map((each) => each.path)) }
}

/**
 * An archive that was fetched before may have put anything there, also links.
 * @param mode of the files that are not executable
 * @param linkOf where an entry leads, if it is to be a link
 */
async function write(
  entries: readonly PackedEntry[],
  root: string,
  folders: SandboxFolders,
  mode: number,
  linkOf: (below: string) => string | undefined = () => undefined,
): Promise<void> {
  const { disk, owner } = folders
  for (const { path: below, data, executable } of entries) {
    const path = posix.join(root, below)
    await makeInSandbox(folders, posix.dirname(path))
    const found = await disk.stat(path)
    if (found?.kind === 'directory' && data === undefined) continue
    if (found !== undefined) await disk.removeTree(path)
    const link = linkOf(below)
    if (link !== undefined) await disk.symlink(link, path)
    else if (data === undefined) await disk.makeDirectory(path, 0o755)
    else await disk.writeFile(path, data, executable ? mode | ((mode & 0o444) >> 2) : mode)
    if (owner !== undefined) await disk.giveTo(path, owner)
  }
}
