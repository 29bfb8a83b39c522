/** The options of `meseta run` that say how the process starts and stops. Pure. */
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import { usage } from '../../base/command-error.ts'
import { signalNumber } from '../../containers/signals.ts'
import type { RunOptions } from './options.ts'

export type ProcessOptions = Partial<
  Pick<RunOptions, 'image' | 'args' | 'image_user' | 'stop_signal' | 'workdir' | 'shell'>
>

/** @throws CommandError USAGE */
export function processOf({
  image = '',
  args = false,
  image_user = false,
  stop_signal = '',
  workdir = '',
  shell = false,
}: ProcessOptions): Pick<ContainerInfo, 'replace_cmd' | 'image_user' | 'stop_signal' | 'workdir'> {
  const forImages = {
    '--args': args,
    '--image-user': image_user,
    '--stop-signal image': stop_signal === 'image',
    '--workdir': workdir !== '',
  }
  const [misplaced] = Object.entries(forImages).find(([, isGiven]) => isGiven) ?? []
  if (image === '' && misplaced !== undefined) throw usage(`${misplaced}: requires --image`)
  if (args && shell) throw usage('--args, --shell: they cannot be given together')
  if (!/^(|image|\/.*)$/.test(workdir))
    throw usage(`--workdir: '${workdir}' must be an absolute path, as in /app`)
  if (!['', 'image'].includes(stop_signal) && signalNumber(stop_signal) === undefined)
    throw usage(`--stop-signal: '${stop_signal}' is not a signal`, 'Example: --stop-signal SIGQUIT')
  return {
    ...(args && { replace_cmd: true }),
    ...(image_user && { image_user }),
    ...(stop_signal !== '' && { stop_signal }),
    ...(workdir !== '' && { workdir }),
  }
}
