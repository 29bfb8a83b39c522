import { registryLoginSecret, shortName } from '../../../protocol/work/names.ts'
import { SECRET_BYTES_MAX, type SecretState } from '../../../protocol/work/secrets.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { typedSecret } from '../../base/input/secret-text.ts'
import { withCluster } from '../../cluster/connection.ts'
import { loginSecretProblem } from '../../containers/images/index.ts'
import { referenceProblem } from '../../security/secrets/index.ts'
import * as option from '../../settings/option.ts'
import {
  confirmed,
  connectionSettings,
  outputSettings,
  yesSetting,
} from '../../settings/shared-settings.ts'
import { replaceSecretKey } from '../../submit/secret-key.ts'
import {
  keptDataWith,
  listSecrets,
  refuseChangeOverData,
  removeSecret,
  type SecretChange,
  setSecret,
} from '../../submit/secrets.ts'
import { type Listing, renderJson, renderListing } from '../../terminal/listing.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { timestamp } from '../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { command, noun } from '../options/command.ts'

const roleSetting = {
  role: option.text("role of the secrets (default: your team's, else the scheduler's)", 'ROLE'),
}

const set = command({
  name: 'set',
  operands: '<name>',
  summary: 'Store the value of a secret, which is read from standard input.',
  about:
    'A single line loses its final newline, and a longer text keeps it. On a terminal, the command asks for one line and does not show it. Services that use the secret begin a rolling update. The value cannot be read back.',
  examples: [
    ['openssl rand -base64 24 | meseta secret set db-password', 'a random password'],
    ['meseta secret set deploy-key < id_ed25519', 'a key from a file'],
  ],
  shared: { ...connectionSettings, ...roleSetting, ...outputSettings },
  own: {
    exact: option.flag(
      'keep every byte, also the newline of a single line; the value may be binary or empty',
    ),
    overwrite: option.flag('also change a secret on which the data of a service may depend'),
  },
  async run({ options, operands: [name = ''], terminal }) {
    // It is not quoted, because NAME=VALUE is a likely mistake.
    if (referenceProblem({ name: shortName(name) }) !== undefined)
      throw usage(
        'the name of a secret has letters, digits, ".", "_" and "-"',
        'The value comes from standard input: meseta secret set NAME < FILE',
      )
    const input = process.stdin.isTTY ? await askHidden(name, terminal) : await readInput()
    const value = options.exact ? input : typedSecret(input)
    if (value.length === 0 && !options.exact)
      throw usage(
        'standard input is empty, so the secret was not set',
        'For an empty value, add --exact.',
      )
    const change = await withCluster(options, async (client) => {
      if (!options.overwrite) await refuseChangeOverData(client, name, value)
      return setSecret(client, name, value)
    })
    for (const warning of change.warnings ?? []) terminal.note(`warning: ${warning}`)
    const isLogin = shortName(name) === registryLoginSecret
    const problem = isLogin && loginSecretProblem(Buffer.from(value).toString())
    if (problem) terminal.note(`warning: ${problem}`)
    if (options.output === 'json') terminal.out(renderJson(change))
    else terminal.out(options.output === 'name' ? `${change.name}\n` : describe(change))
  },
})

/** Stops beyond the limit, because a device may never end. */
async function readInput(): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of process.stdin) {
    chunks.push(chunk)
    length += chunk.length
    if (length > 4 * SECRET_BYTES_MAX) break
  }
  return Buffer.concat(chunks)
}

async function askHidden(name: string, terminal: Terminal): Promise<Uint8Array> {
  const { createInterface } = await import('node:readline')
  // Without an output, it edits the line and shows nothing.
  const reader = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
  terminal.err(`value of ${name}: `)
  const lines: string[] = []
  let timer: NodeJS.Timeout | undefined
  await new Promise<void>((resolve) => {
    reader.on('close', resolve)
    reader.on('SIGINT', () => {
      reader.close()
      process.kill(process.pid, 'SIGINT')
    })
    reader.on('line', (line) => {
      lines.push(line)
      // The further lines of a pasted key must not be lost, or end up in the shell.
      clearTimeout(timer)
      timer = setTimeout(() => reader.close(), PASTE_MS)
    })
  })
  terminal.err('\n')
  return Buffer.from([...lines, ...(reader.line === '' ? [] : [reader.line])].join('\n'))
}

const PASTE_MS = 200

const words: Readonly<Record<SecretChange['change'], string>> = {
  create: 'is set',
  change: 'has a new value',
  none: 'already has this value',
}

function describe({ name, change, updates }: SecretChange): string {
  const lines = updates.map((service) => `the service ${service} begins a rolling update\n`)
  return `the secret ${name} ${words[change]}\n${lines.join('')}`
}

const listing: Listing<SecretState> = {
  empty: 'No secrets. Set one with: meseta secret set NAME',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'VERSION', value: ({ version }) => String(version), right: true },
    { title: 'SET', value: ({ set }) => timestamp(set * 1000) },
    { title: 'BY', value: ({ author = '-' }) => author },
    {
      title: 'USED BY',
      value: ({ used_by }) =>
        used_by
          .map(({ kind, name, outdated }) => `${kind} ${name}${outdated ? ' (old value)' : ''}`)
          .join(', ') || '-',
    },
  ],
}

const ls = viewCommand({
  name: 'ls',
  summary: 'List the secrets and what uses them, without their values.',
  examples: [['meseta secret ls', 'a table']],
  own: roleSetting,
  async render({ client, options, terminal }) {
    const secrets = await listSecrets(client)
    for (const { name } of secrets.filter(({ locked }) => locked))
      terminal.note(`warning: the scheduler lacks the key to ${name}; if it is lost, set it again`)
    return renderListing(listing, secrets, options.output, terminal)
  },
})

const rm = clusterCommand({
  name: 'rm',
  operands: '<names...>',
  summary: 'Remove secrets that no service or job uses.',
  examples: [['meseta secret rm db-password', 'its value cannot be brought back']],
  shared: { ...roleSetting, ...yesSetting },
  async run({ options, operands, client, terminal }) {
    for (const name of operands) {
      const kept = (await keptDataWith(client, name, { removes: true })).join(', ')
      if (kept !== '') confirmed(options, `the data of ${kept} may depend on the secret ${name}`)
    }
    for (const name of new Set(operands)) {
      await removeSecret(client, name).catch((error: unknown) => {
        if (!(error instanceof CommandError) || error.code !== 'NOT_FOUND') throw error
        throw new CommandError(error.code, error.message, 'To list them: meseta secret ls')
      })
      terminal.out(`removed the secret ${name}\n`)
    }
  },
})

const replaceTimeoutMs = 60_000

const replaceKey = clusterCommand({
  name: 'replace-key',
  summary: 'Encrypt all secrets with a new key, and delete the old one on every scheduler.',
  about:
    'The values stay, and no task restarts. It needs the login of an admin. On servers, "meseta security replace-keys" includes this.',
  examples: [['meseta secret replace-key', "after a scheduler's disk was stolen"]],
  async run({ client, terminal }) {
    const signal = AbortSignal.timeout(replaceTimeoutMs)
    const { silent, locked } = await replaceSecretKey(client, crypto.randomUUID(), signal)
    terminal.out('replaced the key of the secrets\n')
    if (silent.length > 0)
      terminal.note(`These schedulers delete the old key when they return: ${silent.join(', ')}`)
    if (locked.length > 0)
      terminal.note(`The key of these secrets was lost, so set them again: ${locked.join(', ')}`)
  },
})

export const secretCommand = noun('secret', 'Manage passwords and keys for services and jobs.', [
  set,
  ls,
  rm,
  replaceKey,
])
