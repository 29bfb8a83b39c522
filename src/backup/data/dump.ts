/**
 * The output of a dump command in a section.
 *
 * An admin's login opens the session, but the command gains nothing from that. It runs in an instance, as
 * its user, and comes from the version that this instance runs. Its author could start that instance anyway.
 */
import { randomUUID } from 'node:crypto'
import { OpenSession } from '../../../protocol/agent/sessions.ts'
import { CommandError } from '../../base/command-error.ts'
import { callTo, explainExitCode } from '../../cluster/exec.ts'
import { type Input, readSession, type SessionCall, writeSession } from '../../cluster/session.ts'
import { containerOf, findRunningTask } from '../../cluster/tasks.ts'
import { listInstances, listVersions } from '../../submit/client.ts'
import type { ServiceDocument } from '../../workloads/spec.ts'
import type { Frames, Sink, Subject } from './part.ts'

const stderrLengthMax = 1000

/** Without these options, `pg_dump | gzip` succeeds when pg_dump fails. An older dash lacks pipefail. */
const strictShell = `
for shell in /bin/sh bash; do
  if "$shell" -o pipefail -c : 2>/dev/null; then exec "$shell" -e -o pipefail -c "$1"; fi
done
case $1 in *[!\\|]\\|[!\\|]*)
  echo 'no shell here has pipefail, so a pipe could hide a failure: leave it out, or install bash' >&2
  exit 2
esac
exec /bin/sh -e -c "$1"`

type Verb = 'dump' | 'restore'

export async function saveDump(subject: Subject, sink: Pick<Sink, 'write'>): Promise<void> {
  let bytes = 0
  await run(subject, 'dump', [], (data) => {
    bytes += data.length
    sink.write(data)
  })
  if (bytes === 0) throw new CommandError('COMMAND_FAILED', 'its dump command printed nothing')
}

export function restoreDump(subject: Subject, frames: Frames): Promise<void> {
  return run(subject, 'restore', frames(), () => {})
}

/** @throws CommandError unless the command exits with 0. Its advice has the command's last errors. */
async function run(
  subject: Subject,
  verb: Verb,
  input: Iterable<Uint8Array>,
  onOutput: (data: Uint8Array) => void,
): Promise<void> {
  const { client, signal } = subject
  const { taskId, argv } = await findCommand(subject, verb)
  const task = await findRunningTask(client, taskId)
  const agentId = task.agent_id.value
  const container_id = { value: randomUUID(), parent: containerOf(task) }
  const command = { shell: false, value: argv[0] ?? '', arguments: argv }
  const call = callTo({ client, agentId }, '"meseta status" names the hosts that are down.')
  await call(OpenSession, { open_session: { container_id, command } })

  const ended = new AbortController()
  const callUntilEnd: SessionCall = (message, fields) => {
    signal.throwIfAborted()
    ended.signal.throwIfAborted()
    return call(message, fields)
  }
  const write = (part: Input) => writeSession(callUntilEnd, container_id, part)
  const feed = async (): Promise<void> => {
    for (const data of input) await write({ data })
    await write({ close: true })
  }
  let stderr = ''
  const exit = readSession(callUntilEnd, container_id, async (output, data) => {
    ended.signal.throwIfAborted()
    if (output === 'stdout') onOutput(data)
    else stderr = `${stderr}${Buffer.from(data)}`.slice(-stderrLengthMax)
  })
  const code = await Promise.race([exit, feed().then(() => exit)])
    .finally(() => ended.abort())
    .catch(async (error) => {
      // If this fails too, the agent ends the session, because nobody reads it.
      await writeSession(call, container_id, { end: true }).catch(() => {})
      throw error
    })
  if (code === 0) return
  const outcome = code < 0 ? 'was cut off' : `exited with ${code}`
  const hint = (await explainExitCode(client, agentId, code)) ?? ''
  const advice = `${stderr.trim()}\n${hint}`.trim()
  throw new CommandError('COMMAND_FAILED', `its ${verb} command ${outcome}`, advice)
}

export async function findCommand(
  { client, service, index, taskId }: Pick<Subject, 'client' | 'service' | 'index' | 'taskId'>,
  verb: Verb,
): Promise<{ readonly taskId: string; readonly argv: string[] }> {
  const all = (await listInstances(client, service)).filter(
    (each) => each.index === (index ?? each.index) && each.task_id === (taskId ?? each.task_id),
  )
  const instance =
    all.find(({ state }) => state === 'available') ?? all.find(({ state }) => state === 'running')
  if (instance === undefined) throw new CommandError('NOT_RUNNING', 'it is not running')
  const versions = await listVersions(client, service)
  const document = versions.find(({ number }) => number === instance.version)?.document
  const command = (document as ServiceDocument | undefined)?.backup?.[verb]
  if (command === undefined)
    throw new CommandError(
      'NOT_FOUND',
      `it runs version ${instance.version}, which has no ${verb} command`,
    )
  const argv =
    typeof command === 'string' ? ['/bin/sh', '-c', strictShell, 'sh', command] : [...command]
  return { taskId: instance.task_id, argv }
}
