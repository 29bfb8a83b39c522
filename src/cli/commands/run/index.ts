/** `meseta run`: runs a command as tasks and follows them to the end. */
import { basename } from 'node:path'
import Type, { type Static } from 'typebox'
import { formatFault, parseAttributes } from '../../../resources/index.ts'
import { withCluster } from '../../cluster/connection.ts'
import { exitCodes, usage } from '../../errors.ts'
import { command } from '../../options/command.ts'
import { connectionSettings, outputSettings } from '../../options/shared-settings.ts'
import { renderJson, renderTable } from '../../output/listing.ts'
import type { Terminal } from '../../output/terminal.ts'
import { parseDuration } from '../../output/times.ts'
import { containerOf, portsOf } from './container.ts'
import { feasibility, readClusterSnapshot } from './feasibility.ts'
import { follow } from './follow.ts'
import { callerName } from './framework.ts'
import { groupWork } from './group.ts'
import { healthOf } from './health.ts'
import { withShortMounts } from './mounts.ts'
import type { Verdict } from './plan.ts'
import { secretsOf } from './secrets.ts'

/** Settings that only `run` has. */
export const runSettings = {
  name: Type.String({
    description: 'prefix of the task ids (default: the name of the program)',
    default: '',
    placeholder: 'NAME',
  }),
  file: Type.String({
    description: 'run the tasks in this document together on one agent; - for the standard input',
    default: '',
    short: 'f',
    placeholder: 'FILE',
  }),
  cpus: Type.Number({
    description: 'cpus for each task',
    default: 0.1,
    minimum: 0,
    amount: 'cpus',
  }),
  mem: Type.Number({
    description: 'memory for each task, in MB',
    default: 32,
    minimum: 0,
    amount: 'mem',
  }),
  disk: Type.Number({
    description: 'disk space for each task, in MB',
    default: 0,
    minimum: 0,
    amount: 'disk',
  }),
  image: Type.String({
    description:
      'image to run in: docker://NAME, or the path of a "docker save" archive or an OCI layout directory on the agent\'s host',
    default: '',
    placeholder: 'IMAGE',
  }),
  fetch: Type.Array(Type.String(), {
    description:
      "file to fetch into the sandbox: http(s):// or a path on the agent's host. Archives are unpacked; #sha256=HASH verifies the file",
    default: [],
    placeholder: 'URI',
  }),
  net: Type.String({
    description:
      'network: host, none, bridge, or the name of a network on the agent (default: host)',
    default: '',
    placeholder: 'NAME',
  }),
  ip: Type.String({
    description: 'with --net: IP address of the task',
    default: '',
    placeholder: 'ADDRESS',
  }),
  publish: Type.Array(Type.String(), {
    description: 'with --net: forward a port of the host to a port of the task',
    default: [],
    short: 'p',
    placeholder: '[HOST:]PORT',
  }),
  limit: Type.Array(Type.String(), {
    description: 'hard limit for cpus, mem, disk or pids (without an amount: the requested amount)',
    default: [],
    placeholder: 'NAME[:AMOUNT]',
  }),
  ulimit: Type.Array(Type.String(), {
    description: 'limit of the kernel for each process, as in nofile=1024:2048',
    default: [],
    placeholder: 'NAME=SOFT[:HARD]',
  }),
  cap_add: Type.Array(Type.String(), {
    description: 'Linux capability to add for programs that run as root, as in NET_ADMIN; or ALL',
    default: [],
    placeholder: 'NAME',
  }),
  cap_drop: Type.Array(Type.String(), {
    description: 'Linux capability to take away; or ALL',
    default: [],
    placeholder: 'NAME',
  }),
  health: Type.String({
    description:
      'health check: a shell command that runs beside the task, or http://localhost:PORT/PATH or tcp://localhost:PORT. A task whose check fails repeatedly is killed',
    default: '',
    placeholder: 'COMMAND|URL',
  }),
  health_interval: Type.String({
    description: 'with --health: time between checks',
    default: '10s',
    placeholder: 'TIME',
  }),
  health_timeout: Type.String({
    description: 'with --health: time limit of a check',
    default: '10s',
    placeholder: 'TIME',
  }),
  health_retries: Type.Integer({
    description: 'with --health: consecutive failures after which the task is killed',
    default: 3,
    minimum: 1,
  }),
  health_start_period: Type.String({
    description: 'with --health: start-up time during which failures are ignored',
    default: '10s',
    placeholder: 'TIME',
  }),
  gpus: Type.Integer({
    description: 'GPUs for each task',
    default: 0,
    minimum: 0,
  }),
  instances: Type.Integer({
    description: 'number of tasks',
    default: 1,
    minimum: 1,
    maximum: 100_000,
    short: 'n',
  }),
  env: Type.Array(Type.String(), {
    description: 'environment variable of the tasks',
    default: [],
    short: 'e',
    placeholder: 'K=V',
  }),
  secret: Type.Array(Type.String(), {
    description:
      'environment variable that is kept secret, with its current value here or the value of a secret on the agents',
    default: [],
    placeholder: 'K[=SECRET]',
  }),
  timeout: Type.String({
    description: 'kill running tasks after this time, as in 30s or 5m, and exit with 124',
    default: '',
    placeholder: 'TIME',
  }),
  role: Type.String({ description: 'role to run in', default: '*', placeholder: 'ROLE' }),
  volume: Type.Array(Type.String({ pattern: '^[^:]+(:[^:]+(:r[ow])?)?$' }), {
    description:
      "persistent volume of the role or absolute path on the agent's host, and its mount point in the task; :ro for read-only",
    default: [],
    short: 'v',
    placeholder: 'ID|DIR[:PATH[:ro]]',
  }),
  mount: Type.Array(Type.String(), {
    description:
      'the long form of --volume, as in docker: type=bind|volume|image, source=, target=, readonly. Images are read-only unless readonly=false',
    default: [],
    placeholder: 'KEY=VALUE,...',
  }),
  revocable: Type.Boolean({
    description: 'use revocable resources where available; the tasks may be killed at any time',
    default: false,
  }),
  user: Type.String({
    description: 'user to run as (default: the calling user)',
    default: '',
    placeholder: 'USER',
  }),
  interactive: Type.Boolean({
    description: 'pass standard input to the task',
    default: false,
    short: 'i',
  }),
  tty: Type.Boolean({
    description: 'allocate a terminal for the task',
    default: false,
    short: 't',
  }),
  shell: Type.Boolean({
    description: 'run the operands as one line with sh -c',
    default: false,
  }),
  attribute: Type.Array(Type.String({ pattern: '^[^:]+:.' }), {
    description: 'only on agents with this attribute, as in rack:r7',
    default: [],
    placeholder: 'NAME:VALUE',
  }),
  kill_grace: Type.String({
    description: 'time between SIGTERM and SIGKILL when a task is killed',
    default: '3s',
    placeholder: 'TIME',
  }),
  plan: Type.Boolean({
    description: 'only show which agents could run it now, and what the others lack',
    default: false,
  }),
}
const shared = { ...connectionSettings, ...outputSettings }
const schema = Type.Object({ ...runSettings, ...shared })

/** The values of all settings of `run`. */
export type RunOptions = Static<typeof schema>

export const runCommand = command({
  name: 'run',
  operands: '[command...]',
  passThrough: true,
  summary: 'Run a command as one or more tasks and show the output.',
  about:
    'With a single task, prints its output and exits with its exit code (128 + n for signal n). With several tasks, exits with 1 if one of them fails. Ctrl-C kills the tasks and exits with 130.',
  examples: [
    ["meseta run -- sh -c 'echo hi; exit 3'", 'prints hi, exits with 3'],
    ['meseta run --shell "ls | wc -l"', 'a shell command'],
    ['meseta run --instances 500 -- true', '500 tasks'],
    ['meseta run -it -- bash', 'an interactive shell'],
    ['meseta run -i -- sort < names', 'with input from a file here'],
    ['meseta run --cpus 2 --mem 4096 --timeout 10m -- make -j2', 'with resources and a time limit'],
    ['meseta run --image docker://debian:12 -- cat /etc/os-release', 'in an image'],
    [
      'meseta run --image ./app.tar --volume /srv/data:/data:ro',
      "an archive, with the image's own command",
    ],
    [
      'meseta run --mem 256 --limit mem:512 --limit cpus -- ./job',
      'killed if it uses more than 512 MB',
    ],
    [
      'meseta run --health http://localhost:8080/ -- ./server --port 8080',
      'killed if it does not answer',
    ],
    [
      'meseta run --net bridge -p 80 --image docker://nginx',
      'forward a port of the host to port 80',
    ],
    ['meseta run --net bridge --ip 10.87.0.80 -- ./db', 'with a fixed IP address'],
    [
      'meseta run --mount type=image,source=docker://alpine,target=tools -- tools/bin/busybox',
      'with the files of an image',
    ],
    ['meseta run --fetch https://example.com/tool.tgz -- tool/bin/run', 'with a file from the web'],
    ['meseta run --role eng --volume db:data -- ls data', 'with a persistent volume'],
    ['meseta run --secret TOKEN --secret DB=db-password -- ./job', 'variables that are secret'],
    ['meseta run -f pod.toml', 'tasks that share a host, its network and a folder'],
    ['meseta run --plan --cpus 64', 'who could take it, and why the others could not'],
  ],
  shared,
  own: runSettings,
  run({ options: given, operands, terminal, sources }) {
    // In a script, `--user "$UNSET"` runs the task as the caller, who may be root.
    if (sources.flags.get('--user') === '')
      terminal.note(`warning: --user is empty, so the task runs as ${callerName()}`)
    const options = withShortMounts(given)
    const times = checked(options, operands)
    if (options.plan) {
      return withCluster(options, async (client) =>
        plan(feasibility(await readClusterSnapshot(client, options), options), options, terminal),
      )
    }
    if (operands.length === 0 && options.image === '' && options.file === '') {
      throw usage('the command is missing', 'Example: meseta run -- echo hello')
    }
    const name = nameOf(options, operands)
    const run = { options, terminal, operands, name, ...times }
    const work = options.file === '' ? undefined : groupWork(run)
    return withCluster(options, (client) => follow({ client, ...run, ...(work && { work }) }))
  },
})

/** Checks what the schema cannot, before anything is connected. @throws CommandError USAGE */
function checked(options: RunOptions, operands: readonly string[]) {
  const { attribute, env, timeout, kill_grace } = options
  for (const wanted of attribute) {
    const parsed = parseAttributes(wanted)
    if (!parsed.ok) throw usage(`--attribute: ${formatFault(parsed.error)}`)
  }
  for (const pair of env) {
    if (!/^[^=\s]+=/.test(pair)) {
      throw usage(`--env: '${pair}' must be KEY=VALUE, as in ${pair.trim() || 'KEY'}=VALUE`)
    }
  }
  containerOf(options)
  healthOf(options)
  portsOf(options)
  secretsOf(options, process.env)
  checkFile(options, operands)
  const { interactive, tty, instances } = options
  if ((interactive || tty) && instances > 1) throw usage('--interactive, --tty: need a single task')
  if (interactive && tty && !process.stdin.isTTY)
    throw usage('--tty: standard input is not a terminal', 'Omit it to send data.')
  return {
    timeoutMs: timeout === '' ? undefined : parseDuration(timeout, '--timeout'),
    graceMs: parseDuration(kill_grace, '--kill-grace'),
  }
}

/** Options that each task in the file has for itself, or that make no sense for several. */
const ownOptions = [
  'image',
  'fetch',
  'limit',
  'health',
  'mount',
  'gpus',
  'interactive',
  'tty',
  'plan',
] as const

function checkFile(options: RunOptions, operands: readonly string[]): void {
  if (options.file === '') return
  if (operands.length > 0)
    throw usage('--file: the file has the commands, so there can be no other')
  if (options.instances > 1) throw usage('--file, --instances: such tasks run once')
  const given = ownOptions.find((name) => {
    const value = options[name]
    return Array.isArray(value) ? value.length > 0 : Boolean(value)
  })
  if (given !== undefined) throw usage(`--file, --${given}: they cannot be given together`)
}

/** `/usr/bin/make` gives `make`. Ids are names of directories. */
function nameOf({ name, shell, image, file }: RunOptions, operands: readonly string[]): string {
  const program =
    operands[0] ??
    (file.replace(/\.\w+$/, '') || image).replace(/^docker:\/\/|(@.*|:[^:/]*|\.tar)$/g, '')
  const given = name || (shell ? 'shell' : basename(program))
  const fit = given.replaceAll(/[^A-Za-z0-9_-]+/g, '-').slice(0, 64)
  if (name !== '' && fit !== name) {
    throw usage(`--name: must be up to 64 letters, digits, "-" and "_", not ${name}`)
  }
  return fit || 'task'
}

function plan(verdicts: readonly Verdict[], options: RunOptions, terminal: Terminal): number {
  const { output, instances } = options
  const places = verdicts.reduce((sum, { fits }) => sum + fits, 0)
  const shown = output === 'name' ? verdicts.filter(({ fits }) => fits > 0) : verdicts
  if (output === 'json') terminal.out(renderJson(verdicts))
  else if (output === 'name') terminal.out(shown.map(({ agentId }) => `${agentId}\n`).join(''))
  else {
    terminal.out(planTable(verdicts, terminal))
    const able = verdicts.filter(({ fits }) => fits > 0).length
    terminal.out(
      `\n${able} of ${verdicts.length} agents could run such a task now; there is room for ${places === Number.POSITIVE_INFINITY ? 'any number' : places}, ${instances} wanted\n`,
    )
  }
  // Only an agent knows the users of its host.
  if (options.user !== '' && places > 0) {
    terminal.note(
      `note: the plan does not check users; the task fails on agents without the user ${options.user}`,
    )
  }
  return places > 0 ? exitCodes.ok : exitCodes.failure
}

function planTable(verdicts: readonly Verdict[], { color }: Terminal): string {
  return renderTable(
    ['AGENT', 'HOST', 'FITS', 'LACKS'].map((title) => color.dim(title)),
    verdicts.map(({ agentId, hostname, fits, lacks }) => [
      agentId,
      hostname,
      fits > 0
        ? color.green(fits === Number.POSITIVE_INFINITY ? 'any' : String(fits))
        : color.red('0'),
      lacks.join('; '),
    ]),
    [false, false, true],
  )
}
