/**
 * Containers of docker: fetches the image before the start, and removes everything afterwards.
 * Docker enforces the limits itself.
 */

import { err, ok } from '../../../protocol/result.ts'
import { poll } from '../../../src/base/time.ts'
import type { Disk, Ports } from '../../../src/runtime/index.ts'
import { groupUsage } from '../group-usage.ts'
import { cgroupsOf } from '../host/cgroup-tree.ts'
import { featureRefusal } from '../host/features.ts'
import type { DockerConfig, Isolator } from '../isolator.ts'
import { callDocker, dockerState, reasonIn } from '../launchers/docker.ts'
import { createOptions, dockerNameOf } from '../launchers/docker-options.ts'
import { type ContainerPaths, setupPath } from '../paths.ts'
import { destroyProgram, forgetProgram, recordOf } from '../programs.ts'
import { findProcess } from '../record.ts'

/** The logins that the task has fetched into its sandbox, else the agent's. */
async function loginsFor(
  run: ContainerPaths,
  own: string,
  disk: Disk,
): Promise<Record<string, string>> {
  const given = `${run.sandbox}/.docker`
  if ((await disk.stat(`${given}/config.json`)) !== undefined) return { DOCKER_CONFIG: given }
  if (own === '') return {}
  // Docker wants a directory with a file of this name.
  const folder = `${setupPath(run)}/logins`
  await disk.makeDirectory(folder)
  await disk.removeTree(`${folder}/config.json`)
  await disk.symlink(own, `${folder}/config.json`)
  return { DOCKER_CONFIG: folder }
}

/** How long to wait for an unresponsive daemon when a container must be removed, ms. */
const removalMaxMs = 600_000
const removalPauseMs = 1000

export const docker: Isolator<DockerConfig> = {
  name: 'docker',
  plan(containerConfig, support, run) {
    const { container } = containerConfig
    if (container?.type !== 'DOCKER') return ok(undefined)
    const reason = featureRefusal('docker', support.missing)
    if (reason !== undefined || support.docker === undefined) return err(reason ?? 'no docker')
    const options = createOptions(containerConfig, run)
    if (!options.ok) return options
    const { image = '', force_pull_image: fresh = false } = container.docker ?? {}
    const limit = options.value.find((option) => option.startsWith('--memory='))
    const memory = Number(limit?.split('=')[1] ?? 0) / 2 ** 20
    const { version, countsSwap } = support.limits?.tree ?? {}
    // Docker ignores its limit for swap if the kernel does not count it.
    const noSwap = memory > 0 && version === 1 && !countsSwap ? ['--memory-swappiness=0'] : []
    return ok({ ...support.docker, image, fresh, options: [...noSwap, ...options.value], memory })
  },
  async prepare(config, { run, ports, signal, support }) {
    const { image, fresh } = config
    const known = () =>
      callDocker('docker', config, ['image', 'inspect', image], { run, ports, signal })
    if (fresh || (await known()).status !== 0) {
      await forgetProgram('docker', run, ports)
      const env = await loginsFor(run, support.images.logins, ports.disk)
      const pull = ['pull', '--', image]
      const got = await callDocker('docker', config, pull, { run, ports, signal }, env)
      if (got.status !== 0)
        throw new Error(`cannot fetch the image ${image}: ${reasonIn(got.output)}`)
    }
    return { docker: config }
  },
  watch: {
    everyMs: () => removalMaxMs,
    atEnd: true,
    async exceeded({ memory }, run, ports) {
      if ((await dockerState(run, ports))?.State.OOMKilled !== true) return undefined
      return {
        reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
        message: `Memory limit exceeded: limit ${memory} MB`,
        limitation: { resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: memory } }] },
      }
    },
  },
  async usage({ memory }, run, ports) {
    const pid = (await dockerState(run, ports))?.State.Pid
    if (!pid) return {}
    const groups = await cgroupsOf(pid, ports)
    const version = groups.has('memory') ? 1 : 2
    const folder = groups.get('memory') ?? groups.get('')
    if (folder === undefined) return {}
    const cpu = groups.get('cpu') ?? folder
    const files = [[`${cpu}/cpu.stat`, ''] as const]
    return groupUsage({ files, memory: { folder, version, limitMb: memory } }, ports)
  },
  async destroy(config, run, ports) {
    await destroyProgram('docker', run, ports)
    await awaitCreation(run, ports)
    const hasEnded = (await dockerState(run, ports))?.State.Pid === 0
    const call = async (...args: readonly string[]) => {
      await forgetProgram('docker', run, ports)
      return callDocker('docker', config, [...args, dockerNameOf(run)], { run, ports })
    }
    const schedule = { everyMs: removalPauseMs, forMs: removalMaxMs }
    let problem = ''
    const isRemoved = await poll(ports.clock, schedule, async () => {
      // Podman would forget a container that is being stopped, and leave its processes.
      if (!hasEnded) await call('kill')
      const { status, output } = await call('rm', '--force', '--volumes')
      problem = output
      return status === 0 || /no such container/i.test(output)
    })
    if (!isRemoved) throw new Error(reasonIn(problem))
  },
}

/** Otherwise docker would continue with it after the command has ended, and after the removal. */
async function awaitCreation(run: ContainerPaths, ports: Ports): Promise<void> {
  const found = await findProcess(recordOf(run, 'docker-create'), ports)
  if (typeof found === 'object' && 'exited' in found) await found.exited
}
