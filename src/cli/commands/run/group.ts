/**
 * `meseta run --file`: tasks that run together on one agent. The options of the command apply to all
 * of them; the network and persistent volumes belong to the group.
 */
import { usage } from '../../../base/command-error.ts'
import type { TaskSpec } from '../../../framework/index.ts'
import { readDocument } from '../../../submit/reading.ts'
import { containerOf, describeTask, imageOf, portsOf } from '../../../submit/tasks/container.ts'
import { volumesWanted } from '../../../submit/tasks/feasibility.ts'
import { featuresNeeded } from '../../../workloads/fit/features.ts'
import { taskGroup } from '../../../workloads/group.ts'
import { validateTask } from '../../../workloads/spec.ts'
import { parentVolume } from '../../../workloads/task-info.ts'
import { type Given, specOf, uniqueName, type Work } from './specs.ts'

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
  const volumes = volumesWanted(options).map((each) => ({ ...each, path: each.path ?? each.id }))
  const common = describeTask(options)
  const ofTask = { ...given, options: { ...options, net: '', ip: '', publish: [], volume: [] } }
  const additions = { isInGroup: true, volumes: volumes.map(({ path }) => parentVolume(path)) }
  const all = Object.entries(task).map(([own, document]) => {
    const { cpus = options.cpus, mem = options.mem, disk = options.disk } = document
    const described = {
      ...common,
      ...document,
      cpus,
      mem,
      disk,
      image: imageOf(document.image, document.fetch),
      volumes: [...(common.volumes ?? []), ...(document.volumes ?? [])],
      cap_add: [...(common.cap_add ?? []), ...(document.cap_add ?? [])],
      cap_drop: [...(common.cap_drop ?? []), ...(document.cap_drop ?? [])],
      ulimits: { ...common.ulimits, ...document.ulimits },
    }
    const problem = validateTask(described)
    if (problem !== undefined) throw usage(`${options.file}: task.${own} ${problem}`)
    const spec = { ...specOf(ofTask, described, additions), name: `${unique}-${own}` }
    return { own, isHelper: document.helper, spec }
  })
  const specs = all.map(({ spec }) => spec)
  const total = (name: 'cpus' | 'mem' | 'disk') =>
    specs.reduce((sum, spec) => sum + (spec[name] ?? 0), 0)
  const names = new Map<TaskSpec, string>(all.map(({ own, spec }) => [spec, own]))
  const width = Math.max(...all.map(({ own }) => own.length))
  const group = {
    name: unique,
    nameOf: (spec: TaskSpec) => (names.get(spec) ?? '').padEnd(width),
    volumes,
    publish: portsOf(options),
    ...containerOf({ net: options.net, ip: options.ip }),
  }
  const features = featuresNeeded([group, ...specs])
  return {
    specs,
    group,
    placement: {
      ...options,
      cpus: total('cpus'),
      mem: total('mem'),
      disk: total('disk'),
      features,
    },
    helpers: new Set(all.filter(({ isHelper }) => isHelper).map(({ spec }) => spec.name)),
  }
}
