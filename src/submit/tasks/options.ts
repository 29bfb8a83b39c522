/** The options of a task, and the other options of `meseta run`. */
import Type from 'typebox'
import * as option from '../../settings/option.ts'
import type { Values } from '../../settings/settings.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { linuxSettings } from './rights.ts'

/** What `run`, `service run` and `job run` share. */
export const taskSettings = {
  cpus: option.number('cpus for each task', 0.1, { minimum: 0, amount: 'cpus' }),
  mem: option.number('memory for each task, in MB', 32, { minimum: 0, amount: 'mem' }),
  disk: option.number('disk space for each task, in MB', 0, { minimum: 0, amount: 'disk' }),
  gpus: option.integer('GPUs for each task', 0, { minimum: 0 }),
  env: option.list('environment variable of the tasks; without a value, it has yours', 'K[=V]', {
    short: 'e',
  }),
  inherit_env: option.flag(
    'give the tasks your variables, except secrets and those of Meseta, this host and this session',
  ),
  secret: option.list(
    'environment variable that is kept secret, with its current value here or the value of a secret on the agents',
    'K[=SECRET]',
  ),
  user: option.text(
    "user to run as; with an image also one of its users, or USER:GROUP (default: the calling user, or in a team's role the team's)",
    'USER',
  ),
  shell: option.flag('run the operands as one line with sh -c'),
  image: option.text(
    'image to run in: docker://NAME, or the path of a "docker save" archive or an OCI layout directory on the agent\'s host',
    'IMAGE',
  ),
  args: option.flag(
    "with --image: pass the operands to the image's entrypoint, in place of its CMD",
  ),
  image_user: option.flag(
    "with --image: run as the image's USER, or look up --user only in the image",
  ),
  workdir: option.text(
    "working directory in the image or on the agent's host; . is your current one (default: the image's, or else the sandbox)",
    'PATH',
  ),
  fetch: option.list(
    "file to fetch into the sandbox: http(s):// or a path on the agent's host. Archives are unpacked; #sha256=HASH verifies the file",
    'URI',
  ),
  volume: Type.Array(Type.String({ pattern: '^[^:]+(:[^:]+(:[rR][owOW])?)?$' }), {
    description:
      "persistent volume of the role or absolute path on the agent's host, and its mount point in the task; :ro for read-only",
    default: [],
    short: 'v',
    placeholder: 'ID|DIR[:PATH[:ro]]',
  }),
  mount: option.list(
    'the long form of --volume, as in docker: type=bind|volume|image, source=, target=, readonly. Images are read-only unless readonly=false',
    'KEY=VALUE,...',
  ),
  net: option.text(
    'network: host, none, bridge, or the name of a network on the agent (default: host)',
    'NAME',
  ),
  publish: option.list(
    'with --net: forward a port of the host to a port of the task, and open it to all machines',
    '[HOST:]PORT',
    { short: 'p' },
  ),
  limit: option.list(
    'hard limit for cpus, mem, disk or pids (without an amount: the requested amount)',
    'NAME[:AMOUNT]',
  ),
  ...linuxSettings,
  attribute: Type.Array(Type.String({ pattern: '^[^:]+:.' }), {
    description: 'only on agents with this attribute, as in rack:r7',
    default: [],
    placeholder: 'NAME:VALUE',
  }),
  health: option.text(
    'health check: a shell command that runs beside the task, or http://localhost:PORT/PATH or tcp://localhost:PORT. A task whose check fails repeatedly is killed',
    'COMMAND|URL',
  ),
  health_interval: option.text('with --health: time between checks', 'TIME', {
    default: '10s',
    onlyWith: 'health',
  }),
  health_timeout: option.text('with --health: time limit of a check', 'TIME', {
    default: '10s',
    onlyWith: 'health',
  }),
  health_retries: option.integer(
    'with --health: consecutive failures after which the task is killed',
    3,
    { minimum: 1, onlyWith: 'health' },
  ),
  health_start_period: option.text(
    'with --health: start-up time during which failures are ignored',
    'TIME',
    { default: '10s', onlyWith: 'health' },
  ),
  stop_signal: option.text(
    "signal that asks a task to end, or 'image' for the image's own (default: the image's, otherwise SIGTERM)",
    'SIGNAL',
  ),
  output_max: option.text(
    "size at which stdout and stderr of a task are rotated, as in 10MB, or 'none' (default: the agent's)",
    'SIZE',
  ),
  kill_grace: option.text(
    'time between the stop signal and SIGKILL when a task is killed',
    'TIME',
    { default: '10s' },
  ),
}

/** document.ts tells users why services and jobs lack the additional ones. */
export const runSettings = {
  name: option.text('prefix of the task ids (default: the name of the program)', 'NAME'),
  file: option.text(
    'run the tasks in this document together on one agent; - for the standard input',
    'FILE',
    { short: 'f' },
  ),
  instances: option.integer('number of tasks', 1, { minimum: 1, maximum: 100_000, short: 'n' }),
  ...taskSettings,
  ip: option.text('with --net: IP address of the task', 'ADDRESS'),
  timeout: option.text(
    'kill running tasks after this time, as in 30s or 5m, and exit with 124',
    'TIME',
  ),
  role: option.text('role to run in', 'ROLE', { default: '*' }),
  revocable: option.flag(
    'use revocable resources where available; the tasks may be killed at any time',
  ),
  interactive: option.flag('pass standard input to the task', { short: 'i' }),
  tty: option.flag('allocate a terminal for the task', { short: 't' }),
  plan: option.flag('only show which agents could run it now, and what the others lack'),
}

export const shared = { ...connectionSettings, ...outputSettings }

/** The values of all settings of `run`. */
export type RunOptions = Values<typeof runSettings & typeof shared>
