/**
 * `meseta run --file`: tasks that run together on one agent. The options of the command apply to all
 * of them; the network and persistent volumes belong to the group.
 */
import type { Volume } from '../../../../protocol/v1/resources.ts'
import { usage } from '../../../base/command-error.ts'
import type { TaskSpec } from '../../../framework/index.ts'
import { containerOf, isHostVolume, portsOf } from '../../../submit/tasks/container.ts'
import { volumesWanted } from '../../../submit/tasks/feasibility.ts'
import type { RunOptions } from '../../../submit/tasks/options.ts'
import { type GroupedTask, taskGroup } from '../../../workloads/group.ts'
import { readDocument } from '../../workloads/reading.ts'
import { type Given, specOf, uniqueName, type Work } from './specs.ts'

/** A directory that all tasks of a group see. */
const sharedFolder = 'shared'

const advice = 'docs/run/containers.md describes such files.'

/** People may bring a pod of Kubernetes or a file of Compose. */
function refuse(content: unknown, name: string): void {
  const keys = typeof content === 'object' && content !== null ? Object.keys(content) : []
  if (!keys.includes('task') && ['apiVersion', 'services'].some((key) => keys.includes(key)))
    throw usage(`${name} describes no tasks`, `Make each container a table [task.NAME]: ${advice}`)
}

/** @throws CommandError USAGE */
export function groupWork(given: Omit<Given, 'operands'>): Work {
  const { options, name } = given
  const { task } = readDocument(options.file, taskGroup, { advice, refuse })
  const unique = uniqueName(name)
  const persistent = volumesWanted(options)
  const all = Object.entries(task).map(([own, document]) => {
    const asked = optionsOf(document, options)
    const { command, args = [] } = document
    const isLine = typeof command === 'string'
    const operands = isLine ? [command] : [...(command ?? []), ...args]
    const spec = specOf({ ...given, options: { ...asked, shell: isLine }, operands })
    const shared = [sharedFolder, ...persistent.map(({ id, path }) => path ?? id)]
    const volumes = [...(spec.container?.volumes ?? []), ...shared.map(parentFolder)]
    // Otherwise its limits would be those of the group.
    const linux_info = { ...spec.container?.linux_info, share_cgroups: false }
    const container = { ...spec.container, type: 'MESOS' as const, volumes, linux_info }
    return { own, document, asked, spec: { ...spec, name: `${unique}-${own}`, container } }
  })
  const total = (name: 'cpus' | 'mem' | 'disk') =>
    all.reduce((sum, { asked }) => sum + asked[name], 0)
  const sum = { ...options, cpus: total('cpus'), mem: total('mem'), disk: total('disk') }
  const names = new Map<TaskSpec, string>(all.map(({ own, spec }) => [spec, own]))
  const width = Math.max(...[...names.values()].map(({ length }) => length))
  const { container } = containerOf({
    ...options,
    image: '',
    fetch: [],
    limit: [],
    volume: [],
    mount: [],
    ...{ cap_add: [], cap_drop: [], ulimit: [], stop_signal: '' },
  })
  return {
    specs: all.map(({ spec }) => spec),
    group: {
      name: unique,
      nameOf: (spec) => (names.get(spec) ?? '').padEnd(width),
      volumes: persistent.map(({ id, path, ...more }) => ({ id, path: path ?? id, ...more })),
      publish: portsOf(options),
      ...(container && { container }),
    },
    wants: [sum, ...all.map(({ asked }) => asked)],
    helpers: new Set(all.filter(({ document }) => document.helper).map(({ spec }) => spec.name)),
  }
}

function parentFolder(path: string): Volume {
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path } } as const
  return { mode: 'RW', container_path: path, source }
}

/** What `run` would be told for this task alone. */
function optionsOf(document: GroupedTask, options: RunOptions): RunOptions {
  const { cpus = options.cpus, mem = options.mem, disk = options.disk } = document
  const { image = '', volumes = [], fetch = [], limits = {} } = document
  const { env, secrets = {}, user = options.user } = document
  const { image_user = false, workdir = '', stop_signal = options.stop_signal } = document
  const file = Object.keys(secrets).find((name) => name.includes('/'))
  if (file !== undefined) throw usage(`the secret ${file} is a file, which only services can have`)
  const pairs = (values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([name, value]) => `${name}=${value}`)
  return {
    ...options,
    ...{ cpus, mem, disk, image, fetch: [...fetch], user },
    ...{ image_user, workdir, stop_signal },
    args: document.args !== undefined && document.command === undefined,
    cap_add: [...options.cap_add, ...(document.cap_add ?? [])],
    ...{ net: '', ip: '', publish: [] },
    volume: [...options.volume.filter(isHostVolume), ...volumes],
    limit: Object.entries(limits).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}:${value}`,
    ),
    env: [...options.env, ...pairs(env)],
    secret: [...options.secret, ...pairs(secrets)],
  }
}
