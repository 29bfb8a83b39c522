/** An executor as its scheduler names it: what it holds of an agent, and how it starts there. */
import { createHash } from 'node:crypto'
import { basename, extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { inspect } from 'node:util'
import type { ExecutorInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { readFileNow } from '../../adapters/system/own-process.ts'
import { defined } from '../../base/defined.ts'
import { type Command, type CommandOptions, commandOf } from '../task-info.ts'

export interface ExecutorOptions extends CommandOptions {
  /** A file of this machine, which is sent to the agents. Its ending says how it starts. */
  readonly program?: string | URL
  /** Starts it, in a sandbox that has the `program`, if any. */
  readonly command?: Command
  /** Default: that of the program, or `executor`. */
  readonly name?: string
  /** What it needs besides its tasks. Default: 0.1 cpus and 256 MB of memory. */
  readonly cpus?: number
  readonly mem?: number
  readonly disk?: number
  readonly gpus?: number
  readonly container?: ContainerInfo
}

/** The program travels in a variable, and Linux allows 128 KiB for one. */
const PROGRAM_BYTES_MAX = 100_000
const KEEP_LINKS = '--preserve-symlinks --preserve-symlinks-main'
/** Node looks for packages only above the program, which is in the sandbox. */
const LINK_IMAGE_MODULES = `for each in "$first" /usr/local/lib /usr/lib; do
  [ -e node_modules ] || [ ! -e "$each/node_modules/meseta" ] || ln -s "$each/node_modules" .
done`
/** The most that the copies of an executor may add to one launch. */
const COPIES_BYTES_MAX = 256 * 1024

/**
 * Runs tasks in one process on each agent. Its program calls `serveTasks`.
 * @example
 * const need = { cpus: 1, mem: 64, executor: new Executor({ program: 'predict.mts', mem: 2048 }) }
 * driver.launch([offer], [new Room(offer).task(need, { input: 'a text' })])
 */
export class Executor {
  /** It changes with the program and the options, so that a new version starts beside the old. */
  readonly id: string
  readonly amounts: Readonly<Record<'cpus' | 'mem' | 'disk' | 'gpus', number>>
  readonly #info: ExecutorInfo
  readonly #bytes: number

  /** @throws TypeError for a wrong option, and the error of reading the program */
  constructor(options: ExecutorOptions) {
    const { program, command, name, env, uris = [], user, container, ...rest } = options
    const { cpus = 0.1, mem = 256, disk = 0, gpus = 0, ...unknown } = rest
    for (const key in unknown) throw new TypeError(`${key} is not an option of an executor`)
    this.amounts = { cpus, mem, disk, gpus }
    for (const [key, value] of Object.entries(this.amounts)) {
      const kind = key === 'gpus' ? 'a whole number' : 'a number'
      if ((key === 'gpus' ? Number.isInteger(value) : Number.isFinite(value)) && value >= 0)
        continue
      throw new TypeError(
        `the ${key} of an executor must be ${kind} from 0 up, not ${inspect(value)}`,
      )
    }
    const path = program instanceof URL ? fileURLToPath(program) : program
    const start = path === undefined ? command : startOf(basename(path), command, container)
    if (start === undefined) throw new TypeError('an executor needs a program or a command')
    const variables = { ...env, ...(path && { MESETA_EXECUTOR_PROGRAM: readProgram(path) }) }
    const info = defined({
      name: name ?? (path === undefined ? 'executor' : basename(path, extname(path))),
      command: commandOf(start, { env: variables, uris, user }),
      container,
    })
    const text = JSON.stringify([info, this.amounts])
    const version = createHash('sha256').update(text).digest('hex').slice(0, 12)
    this.id = `${info.name.replaceAll(/[^\w-]/g, '-').slice(0, 64)}-${version}`
    this.#info = { ...info, executor_id: { value: this.id }, reuse: true }
    this.#bytes = text.length
  }

  /**
   * Its ExecutorInfo for each task of one offer. `Room` calls this itself.
   * @param resources what it has taken of the offer; undefined if it already runs on that agent
   */
  *infos(resources: Resource[] | undefined): Generator<ExecutorInfo, never> {
    if (resources !== undefined) {
      // Several tasks can start it, in case the first is refused.
      const whole = { ...this.#info, resources }
      for (let bytes = 0; bytes < COPIES_BYTES_MAX; bytes += this.#bytes) yield whole
    }
    const { executor_id, command: { user } = {} } = this.#info
    const reference = { executor_id, reuse: true, ...(user !== undefined && { command: { user } }) }
    while (true) yield reference
  }
}

function readProgram(path: string): string {
  const bytes = readFileNow(path)
  if (bytes.length <= PROGRAM_BYTES_MAX && !bytes.includes(0)) return bytes.toString()
  throw new TypeError(
    `the program ${path} must be a text of at most ${PROGRAM_BYTES_MAX} bytes. Fetch others with uris`,
  )
}

/** A script that writes the program into the sandbox, and starts it. */
function startOf(file: string, command: Command | undefined, container?: ContainerInfo): string {
  const hasImage = container?.type === 'DOCKER' || container?.mesos?.image !== undefined
  const path = `$here/${quoted(file)}`
  const lines = [
    // An image may start elsewhere. Without one, the folders above may be closed to the user.
    'here=. links= first=$PWD',
    `cd "$MESOS_SANDBOX" 2>/dev/null || here=/proc/self/cwd links='${KEEP_LINKS}'`,
    `printf %s "$MESETA_EXECUTOR_PROGRAM" > ${path} || exit`,
    'unset MESETA_EXECUTOR_PROGRAM',
  ]
  let usual: string | undefined
  // The agent lends its own Node and SDKs, which an image hides.
  if (file.endsWith('.py')) {
    usual = `exec python3 -u ${path}`
    if (!hasImage)
      lines.push(`export PYTHONPATH="\${PYTHONPATH:+$PYTHONPATH:}$MESETA_EXECUTOR_PYTHONPATH"`)
  } else if (/\.[cm]?[jt]s$/.test(file)) {
    usual = hasImage ? `exec node ${path}` : `exec "$MESETA_EXECUTOR_NODE" $links ${path}`
    const link = 'ln -s "$MESETA_EXECUTOR_PACKAGE" node_modules/meseta'
    if (hasImage) lines.push(LINK_IMAGE_MODULES)
    else lines.push('mkdir -p node_modules', `[ -e node_modules/meseta ] || ${link}`)
  }
  const own = typeof command === 'object' ? `exec ${command.map(quoted).join(' ')}` : command
  const start = own ?? usual
  if (start === undefined)
    throw new TypeError(`${file} is neither Python nor JavaScript, so the executor needs a command`)
  return [...lines, start].join('\n')
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`
}
