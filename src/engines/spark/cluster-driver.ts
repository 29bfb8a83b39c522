/**
 * `--deploy-mode cluster`: runs `meseta spark submit` as a job on an agent. The scheduler of jobs brings
 * the local files there, and keeps the driver running without this command.
 */

import { randomUUID } from 'node:crypto'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { loginTags } from '../../../protocol/access/teams.ts'
import {
  GetRun,
  GetRunTasks,
  RemoveJob,
  type RunState,
  StartJob,
} from '../../../protocol/work/index.ts'
import { shortName } from '../../../protocol/work/names.ts'
import { localTokenFor } from '../../adapters/nats/local-clusters.ts'
import { CommandError, codeOf, exitCodes, usage } from '../../base/command-error.ts'
import { onStopSignals } from '../../base/signals.ts'
import { agentsOf } from '../../cluster/agents.ts'
import { type ClusterClient, serversOf } from '../../cluster/connection.ts'
import { tagsOfLogin } from '../../cluster/login.ts'
import { applyWork } from '../../submit/applying.ts'
import { callScheduler } from '../../submit/client.ts'
import { isActive } from '../../submit/job-listings.ts'
import { listSecrets } from '../../submit/secrets.ts'
import { archiveOf, type FileToSend, sendFile } from '../../submit/sending.ts'
import { followTask } from '../../submit/task-output.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { refusalsOf } from '../../workloads/changes.ts'
import { largeFilesAdvice } from './archives.ts'
import { addressTowards, heapsInCluster, isLoopback } from './defaults.ts'
import { type DriverJob, driverJob, loginSecrets } from './driver-job.ts'
import { findSpark } from './installation.ts'
import type { SubmitOptions } from './options.ts'
import { CONF_FOLDER, submitterOf, warningsOfPasswords } from './submitter.ts'

const LOOK_MS = 500
/** Errors that pass when another scheduler or master has taken over. */
const passing = ['NO_SCHEDULER', 'TIMEOUT', 'NO_LEADER']

/** Resolves with the exit code. @throws CommandError */
export async function runClusterDriver(
  client: ClusterClient,
  options: SubmitOptions,
  terminal: Terminal,
  operands: readonly string[],
): Promise<number> {
  const agents = await agentsOf(client)
  const missing = await missingSecret(client, options)
  const canBeIssued =
    missing !== undefined &&
    Object.keys(loginSecrets(options)).length === 1 &&
    options.nats_credentials !== ''
  const hasTaskLogin = canBeIssued || localTokenFor(options.nats_url, terminal.env) !== undefined
  if (missing !== undefined && !hasTaskLogin) throw withoutLogin(missing, options)
  const spark = await findSpark(terminal.env)
  const submitter = await submitterOf(spark, terminal.env)
  const { document, files, confFiles } = driverJob(options, operands, {
    spark,
    submitter,
    meseta: [process.execPath, process.argv[1] ?? ''],
    natsUrl: options.driver_nats || asSeenByAgents(options.nats_url, await addressTowards(agents)),
    ...heapsInCluster(agents),
    hasTaskLogin,
    isInTeam: tagsOfLogin(options).includes(loginTags.team),
  })
  for (const line of warningsOfPasswords(submitter, confFiles, options))
    terminal.note(`meseta: warning: ${line}`)
  const archive = files.length + confFiles.size > 0 ? packed(files, confFiles) : undefined

  const program = basename(options.name || (operands[0] ?? '')).replace(/\.(py|jar)$/, '')
  const words = program.slice(0, 24).match(/[A-Za-z0-9]+/g) ?? []
  const name = ['spark', ...words, randomUUID().slice(0, 6)].join('-')
  const fullName = options.role === '' ? name : `${options.role}/${name}`
  const job: DriverJob['document'] = {
    ...document,
    ...(archive && { fetch: [...(document.fetch ?? []), archive.address] }),
  }
  if (archive !== undefined) await sendFile(client, name, archive)
  let forgetSignals = () => {}
  const left = new Promise<NodeJS.Signals>((resolve) => {
    forgetSignals = onStopSignals(resolve)
    terminal.onClosed(() => resolve('SIGPIPE'))
  }).finally(() => forgetSignals())
  await applyWork(client, { job: { [name]: job } }).catch((error: CommandError) => {
    // The scheduler of a cluster that was set up by hand cannot issue logins.
    const lacksLogin = refusalsOf(error).some(({ code }) => code === 'LOGIN_UNAVAILABLE')
    throw canBeIssued && lacksLogin ? withoutLogin(missing, options) : error
  })
  const remove = () => callScheduler(client, RemoveJob, { remove_job: { name } })
  const { run } = await callScheduler(client, StartJob, { start_job: { name } }).then(
    ({ start_job }) => start_job,
    (error) => remove().then(() => Promise.reject(error)),
  )
  terminal.note(`meseta: the driver is the job ${fullName}`)
  if (!options.wait) {
    terminal.out(`${fullName}\n`)
    return exitCodes.ok
  }
  const goesOn = `meseta: the driver goes on. To end it: meseta job rm ${fullName} --yes`
  const end = await Promise.race([follow(client, name, run.number, terminal), left]).catch(
    (error) => {
      if (codeOf(error) !== 'NOT_FOUND') terminal.note(goesOn)
      throw error
    },
  )
  // Only Ctrl-C means the application. The other signals come when a terminal or a machine goes away.
  if (typeof end === 'number' || end === 'SIGINT') {
    await remove()
    return end === 'SIGINT' ? exitCodes.interrupted : end
  }
  if (end !== 'SIGHUP') terminal.note(goesOn)
  return end === 'SIGPIPE' ? exitCodes.ok : 128 + constants.signals[end]
}

/** On a server, the command reaches its broker on loopback. */
function asSeenByAgents(natsUrl: string, address: string | undefined): string {
  if (address === undefined || isLoopback(address)) return natsUrl
  const host = address.includes(':') ? `[${address}]` : address
  const loopback = /(?<=^|\/\/|@)(localhost|127(\.\d+){3}|\[::1\])(?=:|$)/
  return serversOf(natsUrl)
    .map((server) => server.replace(loopback, host))
    .join(',')
}

function packed(files: readonly string[], confFiles: DriverJob['confFiles']): FileToSend {
  const stage = mkdtempSync(join(tmpdir(), 'meseta-spark-'))
  try {
    const conf = join(stage, CONF_FOLDER)
    mkdirSync(conf)
    for (const [name, path] of confFiles) symlinkSync(path, join(conf, name))
    // The same files then make the same archive, which is stored once.
    const time = new Date('2000-01-01')
    utimesSync(conf, time, time)
    return archiveOf(confFiles.size > 0 ? [...files, conf] : files, '')
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    throw usage(
      error.message.replace('--send', 'cannot send the files of the application'),
      error.details.limit_bytes !== undefined
        ? largeFilesAdvice
        : 'A file that is on the agents begins with local:, as in local:/srv/app.jar. URLs work, too.',
    )
  } finally {
    rmSync(stage, { recursive: true, force: true })
  }
}

/** The caller's own login is never sent: everybody who can run a job in the role could read it. */
async function missingSecret(
  client: ClusterClient,
  options: SubmitOptions,
): Promise<string | undefined> {
  const needed = Object.values(loginSecrets(options))
  const stored = needed.length > 0 ? await listSecrets(client) : []
  return needed.find((name) => !stored.some((each) => shortName(each.name) === name))
}

function withoutLogin(missing: string, options: SubmitOptions): CommandError {
  const role = options.role === '' ? '' : ` --role ${options.role}`
  return new CommandError(
    'NOT_FOUND',
    `a driver in the cluster needs a login of its own, but there is no secret ${missing}`,
    `Store it with "meseta secret set --exact${role} ${missing} < FILE". Anyone who may run jobs in the role can read it. See docs/run/spark.md.`,
  )
}

/** Prints the output of each attempt of the driver, and resolves with the exit code of the last. */
async function follow(
  client: ClusterClient,
  name: string,
  number: number,
  terminal: Terminal,
): Promise<number> {
  const id = { name, run: number }
  const shown = new Set<string>()
  let said: RunState['reason']
  for (; ; await pause(LOOK_MS)) {
    try {
      const { run } = (await callScheduler(client, GetRun, { get_run: id })).get_run
      const { tasks } = (await callScheduler(client, GetRunTasks, { get_run_tasks: id }))
        .get_run_tasks
      const [{ task_id: taskId, exit_code } = {}] = tasks
      if (taskId !== undefined && !shown.has(taskId)) {
        shown.add(taskId)
        await showOutput(client, taskId, terminal)
        continue
      }
      if (run.state === 'finished') return exitCodes.ok
      if (run.reason !== undefined && run.reason !== said)
        terminal.note(`meseta: the driver ${isActive(run) ? 'waits' : run.state}: ${run.reason}`)
      said = run.reason
      if (!isActive(run)) return exit_code || exitCodes.failure
    } catch (error) {
      if (!passing.includes(codeOf(error))) throw error
    }
  }
}

/** The application does not depend on it, so a failure is only reported. */
async function showOutput(client: ClusterClient, taskId: string, terminal: Terminal) {
  await Promise.all([
    followTask(client, taskId, { follow: true, stderr: false }, terminal),
    followTask(client, taskId, { follow: true, stderr: true }, { ...terminal, out: terminal.err }),
  ]).catch(({ message }: Error) =>
    terminal.note(`meseta: cannot read the output of the driver: ${message}`),
  )
}
