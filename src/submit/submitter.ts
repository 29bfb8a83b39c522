/** What a task takes from the shell that submits it: variables, and the current directory. */
import { statSync } from 'node:fs'
import { isAbsolute, resolve } from 'node:path'
import { usage } from '../base/command-error.ts'
import { isClusterLogin, looksSecret } from '../base/input/looks-secret.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { reservedKey } from '../workloads/fields.ts'

type Variables = Terminal['env']

interface Options {
  readonly env: readonly string[]
  readonly inherit_env?: boolean
  readonly secret?: readonly string[]
  readonly image?: string
  readonly workdir?: string
}

/** They hold the submitter's login, or would hide what a task is told about itself. */
const ours = /^(?:MESETA|MESOS)_/

/** A pattern that ends with `*` is a prefix. */
const ofThisSession = [
  ...['_', 'PWD', 'OLDPWD', 'SHLVL', 'USER', 'LOGNAME', 'HOME', 'MAIL', 'SUDO_*', 'KRB5CCNAME'],
  ...['HOST', 'HOSTNAME', 'PORT', 'PORT_*', 'TMPDIR', 'NATS_*', 'INVOCATION_ID', 'JOURNAL_STREAM'],
  ...['TERM', 'COLORTERM', 'TMUX*', 'STY', 'DISPLAY', 'WAYLAND_DISPLAY', 'XAUTHORITY', 'SSH_*'],
  ...['DBUS_*', 'XDG_RUNTIME_DIR', 'XDG_SESSION_*', 'NOTIFY_SOCKET'],
]
const local = new RegExp(
  `^(?:${ofThisSession.join('|').replaceAll('*', '.*')}|PORT\\d+|\\w+_VISIBLE_DEVICES)$`,
)

/**
 * Completes the options with a value for each variable and an absolute `workdir`.
 * @throws CommandError USAGE
 */
export function fromSubmitter<Given extends Options>(
  options: Given,
  terminal: Pick<Terminal, 'env' | 'note'>,
): Given {
  const { inherit_env = false, secret = [], image = '', workdir = '' } = options
  if (inherit_env && image !== '')
    throw usage(
      '--inherit-env, --image: your PATH and others would hide those of the image',
      'Name the variables that it needs: -e NAME',
    )
  const named = withOwnValues(options.env, terminal.env)
  const taken = new Set([...named, ...secret].map((text) => text.split('=')[0]))
  const inherited = inherit_env ? inheritedPairs(taken, terminal) : []
  // `image` means the directory of an image.
  const isHere = image === '' && !['', 'image'].includes(workdir)
  return {
    ...options,
    env: [...inherited, ...named],
    ...(isHere && { workdir: directoryOf(workdir, terminal.env) }),
  }
}

/** Turns each `NAME` into `NAME=VALUE`. @throws CommandError USAGE */
export function withOwnValues(given: readonly string[], variables: Variables): string[] {
  return given.map((name) => {
    if (!/^[^=\s]+$/.test(name)) return name
    const value = Object.hasOwn(variables, name) ? variables[name] : undefined
    if (value === undefined)
      throw usage(
        `the variable ${name} has no value, and is not set here`,
        `Export it first, or give ${name}=VALUE.`,
      )
    if (ours.test(name) || isClusterLogin(value))
      throw usage(
        `the variable ${name} is not copied, because it may hold your login for the cluster`,
        `Give a harmless value as ${name}=VALUE. Services and jobs get a login of their own with --login.`,
      )
    return `${name}=${value}`
  })
}

function inheritedPairs(
  taken: ReadonlySet<string | undefined>,
  terminal: Pick<Terminal, 'env' | 'note'>,
): string[] {
  const pairs: string[] = []
  const withheld: string[] = []
  const garbled: string[] = []
  for (const [name, value] of Object.entries(terminal.env).sort()) {
    if (value === undefined || taken.has(name) || ours.test(name) || local.test(name)) continue
    if (name === reservedKey || !/^[^=\s]+$/.test(name) || isClusterLogin(value)) continue
    if (looksSecret(name, value)) withheld.push(name)
    // Node has replaced the bytes that are not UTF-8.
    else if (value.includes('\uFFFD')) garbled.push(name)
    else pairs.push(`${name}=${value}`)
  }
  if (withheld.length > 0)
    terminal.note(
      `warning: --inherit-env leaves out what looks like a secret: ${withheld.join(', ')}. Use a secret for each, or -e NAME if all who see the task may read it.`,
    )
  if (garbled.length > 0)
    terminal.note(`warning: --inherit-env leaves out what is not UTF-8: ${garbled.join(', ')}.`)
  return pairs
}

/**
 * An absolute path. It keeps the shell's name for the current directory, because a link such as
 * `/home` may lead elsewhere on the agents.
 */
export function directoryOf(path: string, { PWD = '' }: Variables): string {
  if (isAbsolute(path)) return path
  const logical = resolve(PWD, path)
  const physical = resolve(path)
  const [one, other] = [logical, physical].map(identityOf)
  return one !== undefined && one === other ? logical : physical
}

function identityOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true })
    return `${dev} ${ino}`
  } catch {
    return undefined
  }
}
