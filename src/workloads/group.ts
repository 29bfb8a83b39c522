/**
 * The documents of tasks that run together on one agent:
 *
 * [task.server]
 * command = "python3 -m http.server 8000"
 * helper = true
 *
 * [task.test]
 * command = "curl localhost:8000"
 */
import { amount, flag, mapOf, optional, table, withDefault, withRule } from './fields.ts'
import { linuxFields } from './linux-spec.ts'
import { NAME, NAME_TAKES, taskFields, validateTask } from './spec.ts'

const { command, image, volumes, fetch, limits, env, secrets, user } = taskFields
const { args, image_user, workdir, stop_signal, output_max } = taskFields

const task = withRule(
  table({
    command,
    image,
    volumes,
    fetch,
    limits,
    env,
    secrets,
    user,
    args,
    image_user,
    workdir,
    stop_signal,
    output_max,
    ...linuxFields,
    /** Default: what the command line says. */
    cpus: optional(amount('cpus', 0.01)),
    mem: optional(amount('mem', 1)),
    disk: optional(amount('disk')),
    /** It ends when all others have ended. */
    helper: withDefault(flag(), false),
  }),
  ({ cpus = 0, mem = 0, disk = 0, ...given }) => validateTask({ ...given, cpus, mem, disk }),
)

export const taskGroup = table({
  task: withRule(mapOf(task, { takes: NAME_TAKES, key: NAME }), (tasks) =>
    Object.values(tasks).every(({ helper }) => helper)
      ? 'needs a task that is not a helper'
      : undefined,
  ),
})
