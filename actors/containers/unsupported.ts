/** Settings that no isolator supports. The task is refused instead of running without them. */
import type { ContainerInfo } from '../../protocol/v1/container.ts'
import { signalNumber } from '../../src/containers/signals.ts'

/** What a task cannot have on this agent; undefined if there is nothing. */
export function unsupported(container: ContainerInfo | undefined): string | undefined {
  if (container === undefined) return undefined
  const { type, linux_info = {}, tty_info, hostname, mesos } = container
  // The docker isolator checks these.
  if (type === 'DOCKER') return undefined
  if (tty_info !== undefined) return 'a terminal for the command'
  const { image_user, stop_signal = 'SIGTERM', workdir } = container
  if (stop_signal !== 'image' && signalNumber(stop_signal) === undefined)
    return `the stop signal '${stop_signal}'`
  if (workdir !== undefined && workdir !== 'image' && !workdir.startsWith('/'))
    return `the relative workdir '${workdir}'`
  if (mesos?.image !== undefined) return undefined
  if (image_user) return `image_user ${imageless}`
  if (stop_signal === 'image') return `the image's stop signal ${imageless}`
  if (workdir !== undefined) return `a workdir ${imageless}`
  const { share_pid_namespace, ipc_mode, shm_size, seccomp } = linux_info
  if (hostname !== undefined) return `a host name of its own ${imageless}`
  if (share_pid_namespace === false || ipc_mode === 'PRIVATE')
    return `namespaces of its own ${imageless}`
  if (shm_size !== undefined) return `linux_info.shm_size ${imageless}`
  if (seccomp !== undefined && !seccomp.unconfined) return `a seccomp profile ${imageless}`
  return undefined
}

const imageless = 'for a task without an image'
