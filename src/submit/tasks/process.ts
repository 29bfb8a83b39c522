/** The options that say how the process of a task starts and stops. Pure. */
import { usage } from '../../base/command-error.ts'
import { signalNumber } from '../../containers/signals.ts'
import type { TaskDescription } from '../../workloads/task-info.ts'
import { outputMax } from '../../workloads/task-spec.ts'
import type { RunOptions } from './options.ts'

/** @throws CommandError USAGE */
export function processOf(
  {
    image = '',
    args = false,
    image_user = false,
    stop_signal = '',
    workdir = '',
    output_max = '',
    shell = false,
  }: Partial<RunOptions>,
  operands: readonly string[],
): TaskDescription {
  const forImages = {
    '--args': args,
    '--image-user': image_user,
    '--stop-signal image': stop_signal === 'image',
    '--workdir image': workdir === 'image',
  }
  const [misplaced] = Object.entries(forImages).find(([, isGiven]) => isGiven) ?? []
  if (image === '' && misplaced !== undefined) throw usage(`${misplaced}: requires --image`)
  if (args && shell) throw usage('--args, --shell: they cannot be given together')
  if (!/^(|image|\/.*)$/.test(workdir))
    throw usage(`--workdir: '${workdir}' must be an absolute path, as in /app`)
  if (!['', 'image'].includes(stop_signal) && signalNumber(stop_signal) === undefined)
    throw usage(`--stop-signal: '${stop_signal}' is not a signal`, 'Example: --stop-signal SIGQUIT')
  const size = output_max === '' ? undefined : outputMax.read(output_max)
  if (size?.ok === false)
    throw usage(`--output-max: '${output_max}' must be a size, as in 10MB, or none`)
  return {
    ...(args
      ? { args: operands }
      : operands.length > 0 && { command: shell ? operands.join(' ') : operands }),
    ...(image_user && { image_user }),
    ...(stop_signal !== '' && { stop_signal }),
    ...(workdir !== '' && { workdir }),
    ...(size !== undefined && { output_max: size.value }),
  }
}
