/**
 * Secrets of a task, as variables and files. They are read at the launch, kept only in memory, and
 * removed with the container. `secrets` in the setup directory links to their directory, whose
 * random name is secret until then:
 *
 * | path | content | owner |
 * | --- | --- | --- |
 * | `agent/variables` | variables of the command, for checks and sessions | the agent |
 * | `agent/state`, `agent/config.json` | the launcher's files, with variables | the agent |
 * | `files/N` | content of the volume with that number, also one of files.ts | the task's user |
 */
import { err, ok } from '../../../protocol/result.ts'
import type { Secret, Volume } from '../../../protocol/v1/resources.ts'
import { type Disk, DiskError } from '../../../src/runtime/index.ts'
import {
  openValue,
  readSecret,
  referenceProblem,
  textOf,
} from '../../../src/security/secrets/index.ts'
import { type ContainerConfig, roleOf } from '../config.ts'
import { secretsFolder } from '../host/secrets-folder.ts'
import type { Isolator, IsolatorContext } from '../isolator.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { readText, writeText } from '../record.ts'

/** Only their numbers, because others can read the plan. */
export interface SecretsConfig {
  readonly variables: number
  readonly files: number
}

export const secrets: Isolator<SecretsConfig> = {
  name: 'secrets',
  plan(containerConfig) {
    const variables = variablesOf(containerConfig)
    const files = filesOf(containerConfig)
    for (const [what, secret] of [...variables, ...files]) {
      const problem = problemOf(secret)
      if (problem !== undefined) return err(`the secret for ${what}: ${problem}`)
    }
    const count = { variables: variables.length, files: files.length }
    return ok(count.variables + count.files === 0 ? undefined : count)
  },
  async prepare(_config, context) {
    const { run, containerConfig, user, ports } = context
    const { disk, random } = ports
    await disk.makeDirectory(`${setupPath(run)}/private`, 0o700)
    const privateDirectory = `${await secretsFolder(context)}/meseta-${random.uuid()}`
    await disk.symlink(privateDirectory, privateLink(run))
    // The task's user must be able to reach its files.
    await disk.makeDirectory(privateDirectory, 0o711)
    await disk.symlink(privateDirectory, secretsPath(run))
    await disk.makeDirectory(`${privateDirectory}/agent/state`, 0o700)
    await disk.makeDirectory(`${privateDirectory}/files`, 0o700)
    const mode = secretMode(containerConfig)
    for (const [name, secret, number] of filesOf(containerConfig)) {
      const file = `${privateDirectory}/files/${number}`
      await disk.writeFile(file, await contentOf(name, secret, context), mode)
      if (user.ids !== undefined) await disk.giveTo(file, user.ids)
    }
    // In an image the files are mounted, and other tasks may run as its provisional user.
    if (user.ids !== undefined && user.inImage === undefined)
      await disk.giveTo(`${privateDirectory}/files`, user.ids)
    const env: Record<string, string> = {}
    for (const [name, secret] of variablesOf(containerConfig))
      env[name] = await secretText(name, secret, context)
    await writeText(disk, `${privateDirectory}/agent/variables`, JSON.stringify(env))
    if (containerConfig.container?.mesos?.image !== undefined) {
      for (const name of ['state', 'config.json'])
        await disk.symlink(`${privateDirectory}/agent/${name}`, `${setupPath(run)}/${name}`)
    }
    return { env }
  },
  async destroy(_config, run, { disk }) {
    const privateDirectory = await disk.readlink(privateLink(run)).catch((error: unknown) => {
      if (!(error instanceof DiskError && error.code === 'NOT_FOUND')) throw error
    })
    if (privateDirectory !== undefined) await disk.removeTree(privateDirectory)
  },
}

/**
 * The mode of a file with a secret. Programs such as ssh refuse one that others may read. But the program
 * of an image may go on as any other user, and only its folder protects the file there.
 */
export function secretMode({ container }: ContainerConfig): number {
  return container?.type === 'DOCKER' || container?.mesos?.image !== undefined ? 0o644 : 0o600
}

/** In memory. It exists if the task has secrets. */
export function secretsPath(run: ContainerPaths): string {
  return `${setupPath(run)}/secrets`
}

/** Created first, so that everything made later can be found again. */
function privateLink(run: ContainerPaths): string {
  return `${setupPath(run)}/private/secrets`
}

type Named = readonly [name: string, secret: Secret, number: number]

function variablesOf({ command }: ContainerConfig): Named[] {
  return (command?.environment?.variables ?? []).flatMap(({ name, secret }, index) =>
    secret === undefined ? [] : [[name, secret, index] as const],
  )
}

function filesOf({ container }: ContainerConfig): Named[] {
  return (container?.volumes ?? []).flatMap(({ container_path, source }, index) =>
    source?.type === 'SECRET' ? [[container_path, source.secret ?? {}, index] as const] : [],
  )
}

/** For the volumes isolator: a secret is a file on the host, which this isolator creates. */
export function withSecretFile(volume: Volume, number: number, run: ContainerPaths): Volume {
  const { source, ...rest } = volume
  if (source?.type !== 'SECRET') return volume
  // A read-only volume would need a mount, and only this task uses the file.
  return { ...rest, mode: 'RW', host_path: `${secretsPath(run)}/files/${number}` }
}

/** For a running container. */
export async function replaceSecretFile(
  run: ContainerPaths,
  number: number,
  content: Uint8Array,
  disk: Disk,
): Promise<void> {
  const file = `${secretsPath(run)}/files/${number}`
  if ((await disk.stat(file)) !== undefined) await disk.writeFile(file, content)
}

/** The secret variables for a nested process. */
export async function readSecretVariables(
  run: ContainerPaths,
  disk: Disk,
): Promise<Record<string, string>> {
  return JSON.parse((await readText(`${secretsPath(run)}/agent/variables`, { disk })) || '{}')
}

function problemOf({ reference, value }: Secret): string | undefined {
  if (reference !== undefined) return referenceProblem(reference)
  return value === undefined ? 'it has neither a reference nor a value' : undefined
}

async function contentOf(
  what: string,
  { reference, value }: Secret,
  { containerConfig, support, ports }: Omit<IsolatorContext, 'run'>,
): Promise<Uint8Array> {
  if (value !== undefined) {
    const content = openValue(value)
    if (content !== undefined) return content
    throw new Error(`the secret for ${what} was lost when the agent restarted`)
  }
  const scope = { directory: support.secretsDirectory, role: roleOf(containerConfig) ?? '*' }
  return readSecret(reference ?? { name: '' }, scope, ports.disk)
}

export async function secretText(
  name: string,
  secret: Secret,
  context: Omit<IsolatorContext, 'run'>,
): Promise<string> {
  const content = await contentOf(name, secret, context)
  const text = secret.value === undefined ? textOf(content) : exactText(content)
  if (text !== undefined && !text.includes('\0')) return text
  throw new Error(`the secret for the variable ${name} is not text`)
}

function exactText(content: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content)
  } catch {
    return undefined
  }
}
