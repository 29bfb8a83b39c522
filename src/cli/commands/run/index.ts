/** `meseta run`: runs a command as tasks and follows them to the end. */

import { basename } from 'node:path'
import { exitCodes, usage } from '../../../base/command-error.ts'
import { withCluster } from '../../../cluster/connection.ts'
import { isMember } from '../../../cluster/login.ts'
import { fromSubmitter } from '../../../submit/submitter.ts'
import { attributesOf } from '../../../submit/tasks/container.ts'
import {
  feasibility,
  readClusterSnapshot,
  type Verdict,
} from '../../../submit/tasks/feasibility.ts'
import { callerName } from '../../../submit/tasks/framework.ts'
import { withShortMounts } from '../../../submit/tasks/mounts.ts'
import { type RunOptions, runSettings, shared } from '../../../submit/tasks/options.ts'
import { renderJson, renderTable } from '../../../terminal/listing.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'
import { warnOfIgnored } from '../../options/ignored-flags.ts'
import { runAsJob } from './as-job.ts'
import { follow } from './follow.ts'
import { groupWork } from './group.ts'
import { needsShellMemory, shellMemory } from './shell-memory.ts'
import { singleWork } from './specs.ts'
import { teamUser } from './team-user.ts'

export const runCommand = command({
  name: 'run',
  operands: '[command...]',
  passThrough: true,
  summary: 'Run a command as one or more tasks and show the output.',
  about:
    'With a single task, prints its output and exits with its exit code (128 + n for signal n). With several tasks, exits with 1 if one of them fails. Ctrl-C kills the tasks and exits with 130. Without a connection, they go on for ten minutes.',
  examples: [
    ["meseta run -- sh -c 'echo hi; exit 3'", 'prints hi, exits with 3'],
    ['meseta run --shell "ls | wc -l"', 'a shell command'],
    ['meseta run --instances 500 -- true', '500 tasks'],
    ['meseta run -it --timeout 1h -- bash', 'an interactive shell, for an hour at most'],
    ['meseta run -i -- sort < names', 'with input from a file here'],
    ['meseta run --cpus 2 --mem 4096 --timeout 10m -- make -j2', 'with resources and a time limit'],
    ['meseta run --image docker://debian:12 -- cat /etc/os-release', 'in an image'],
    [
      'meseta run --image ./app.tar --volume /srv/data:/data:ro',
      "an archive, with the image's own command",
    ],
    [
      'meseta run --image docker://redis:7 --image-user --args -- --version',
      "as the image's user, with arguments for its entrypoint",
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
  unknownOptionHint: {
    '--count': 'The number of tasks is --instances.',
    '--time-limit': 'The time limit is --timeout.',
    '--task-time-limit': 'The time limit is --timeout.',
    '--port': 'Named ports are for services and jobs. To forward one: --net bridge --publish 80',
    '--login': 'Only the scheduler makes logins for tasks: use "meseta job run".',
  },
  async run({ options: given, operands, terminal, sources }) {
    // In a script, `--user "$UNSET"` runs the task as the caller, who may be root.
    if (sources.flags.get('--user') === '') {
      const inTeam = given.role === '*' ? '' : ", or in a team's role as its user"
      terminal.note(`warning: --user is empty, so the task runs as ${callerName()}${inTeam}`)
    }
    if (!given.plan) warnOfIgnored({ sources, terminal }, ['--output'], 'without --plan')
    if (given.file !== '') warnOfIgnored({ sources, terminal }, ['--shell'], 'with --file')
    const typed = withShortMounts(fromSubmitter(given, terminal))
    const times = checked(typed, operands)
    if (operands.length === 0 && typed.image === '' && typed.file === '' && !typed.plan)
      throw usage('the command is missing', 'Example: meseta run -- echo hello')
    const mem = needsShellMemory(typed, sources)
      ? await withCluster(typed, (client) => shellMemory(client, typed, terminal))
      : typed.mem
    const options = { ...typed, mem }
    const run = { options, terminal, operands, name: nameOf(options, operands), ...times }
    if ((options.interactive || options.tty) && !options.plan && isMember(options))
      return withCluster(options, (client) => runAsJob({ client, ...run }))
    const work = options.file === '' ? singleWork(run) : groupWork(run)
    return withCluster(options, async (client) => {
      if (!options.plan) {
        const user = (await teamUser(client, options, work)) ?? options.user
        return follow({ client, ...run, options: { ...options, user }, work })
      }
      const snapshot = await readClusterSnapshot(client, options)
      return plan(feasibility(snapshot, work.placement), options, terminal)
    })
  },
})

/** Checks what the schema cannot, before anything is connected. @throws CommandError USAGE */
function checked(options: RunOptions, operands: readonly string[]) {
  const { timeout, kill_grace } = options
  attributesOf(options)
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
  'args',
  'image_user',
  'workdir',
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
  if (options.instances > 1) throw usage('--file, --instances: the tasks of a file run only once')
  const given = ownOptions.find((name) => {
    const value = options[name]
    return Array.isArray(value) ? value.length > 0 : Boolean(value)
  })
  if (given === undefined) return
  throw usage(
    `--file, --${given.replace('_', '-')}: they cannot be given together`,
    'Each task in the file has its own image, args, image_user, workdir, fetch and limits.',
  )
}

/** `/usr/bin/make` gives `make`. Ids are names of directories. */
function nameOf(
  { name, shell, image, file, args }: RunOptions,
  operands: readonly string[],
): string {
  const program =
    (args ? undefined : operands[0]) ??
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
  const able = verdicts.filter(({ fits }) => fits > 0)
  if (output === 'json') terminal.out(renderJson(verdicts))
  else if (output === 'name') terminal.out(able.map(({ agentId }) => `${agentId}\n`).join(''))
  else {
    terminal.out(planTable(verdicts, terminal))
    terminal.out(
      `\n${able.length} of ${verdicts.length} agents could run such a task now; there is room for ${places === Number.POSITIVE_INFINITY ? 'any number' : places}, ${instances} wanted\n`,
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
