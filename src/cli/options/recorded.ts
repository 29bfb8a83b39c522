/** Audit records for the commands of admins that reach replicas and actors without a call to a master. */
import { codeOf } from '../../base/command-error.ts'
import type { ConnectionOptions } from '../../cluster/connection.ts'

/** The action, and how many operands name its object. Further ones may be secret. */
const recordedCommands: Readonly<Record<string, readonly [call: string, operands: number]>> = {
  'meseta backup save': ['SAVE_BACKUP', 1],
  'meseta backup restore': ['RESTORE_BACKUP', 1],
  'meseta backup restore-data': ['RESTORE_DATA', 1],
  'meseta registry save': ['SAVE_REGISTRY', 1],
  'meseta registry restore': ['RESTORE_REGISTRY', 1],
  'meseta log add': ['ADD_REPLICA', 1],
  'meseta log remove': ['REMOVE_REPLICA', 1],
  'meseta log replace': ['REPLACE_REPLICA', 2],
  'meseta log append': ['APPEND_TO_LOG', 0],
  'meseta log init': ['INITIALIZE_LOG', 0],
  'meseta store set': ['SET_VARIABLE', 1],
  'meseta store rm': ['REMOVE_VARIABLE', 1],
  'meseta store save': ['SAVE_VARIABLES', 1],
  'meseta store restore': ['REPLACE_VARIABLES', 1],
  'meseta entity create': ['CREATE_ENTITY', 2],
  'meseta entity ask': ['ASK_ENTITY', 3],
  'meseta entity rm': ['REMOVE_ENTITY', 2],
  'meseta entity retry': ['RETRY_ENTITY_MESSAGES', 2],
  'meseta entity discard': ['DISCARD_ENTITY_MESSAGES', 2],
  'meseta entity resume': ['RESUME_ENTITY', 2],
  'meseta actor ask': ['ASK_ACTOR', 2],
  'meseta secret replace-key': ['REPLACE_SECRET_KEY', 0],
  'meseta node log': ['SET_LOGGING_LEVEL', 1],
}

interface Arguments {
  readonly options: object
  readonly operands: readonly string[]
}

/** The command has not reached the cluster, or no record could. */
const unrecorded = ['USAGE', 'CONNECTION_FAILED', 'DENIED']
/** The masters restart after a restore. */
const restartMs = 15_000

export async function recorded<Given extends Arguments, T>(
  command: string,
  given: Given,
  run: (given: Given) => Promise<T>,
): Promise<T> {
  const [call, count] = recordedCommands[command] ?? []
  const options = given.options as ConnectionOptions & { level?: string; service?: string }
  if (call === undefined || (call === 'SET_LOGGING_LEVEL' && !options.level)) return run(given)
  const objects = given.operands.slice(0, count).join(', ')
  // A member cannot report records. So the record of her lease says what the login is for.
  const purpose = `${call} ${objects}`.slice(0, 500)
  const stating = options.service ? { ...given, options: { ...options, purpose } } : given
  const report = async (refused?: string) => {
    const { reportAudit, reportedRecords } = await import('../../cluster/audit.ts')
    const where = options.service ? ` in ${options.service}` : ''
    const of = objects + where
    const records = reportedRecords([{ call, of, refused }])
    const endMs = performance.now() + (call.startsWith('RESTORE_') && !refused ? restartMs : 0)
    // These commands also serve clusters that have no masters.
    for (;;) {
      const code = await reportAudit(options, records).catch(codeOf)
      if ((code !== 'NO_LEADER' && code !== 'TIMEOUT') || performance.now() >= endMs) return
      await new Promise((resolve) => setTimeout(resolve, 200))
    }
  }
  const outcome = await run(stating).catch(async (error: unknown) => {
    if (!unrecorded.includes(codeOf(error))) await report(codeOf(error))
    throw error
  })
  await report()
  return outcome
}
