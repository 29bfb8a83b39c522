/** Runs a program on this machine with the login that it would have as a service with `login = "framework"`. */
import { spawn } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { resolve as absolute, join } from 'node:path'
import { isatty } from 'node:tty'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'
import type { LeaseLogin } from '../../protocol/work/logins.ts'
import { localTokenFor, withToken } from '../adapters/nats/local-clusters.ts'
import { presentServers } from '../adapters/nats/nats.ts'
import { systemClock } from '../adapters/system/system-clock.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { onSignals } from '../base/signals.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  credentialsFileOf,
  serversOf,
} from '../cluster/connection.ts'
import { keepLease, leaseTimeoutMs } from '../framework/leased-login.ts'
import { advisedName } from './client.ts'

type Wanted = NonNullable<Payload<typeof LeaseLogin>['lease_login']['framework']>

/** Leads a program to the brokers that this command uses, wherever its settings come from. */
export function connectionVariables(
  options: ConnectionOptions,
  env: NodeJS.ProcessEnv,
): Record<string, string> {
  const { nats_url, nats_ca, nats_cert, nats_key } = options
  const credentialsFile = credentialsFileOf(options.nats_credentials)
  const servers = presentServers({
    servers: serversOf(nats_url),
    ignoreClusterUpdates: options.nats_discovery === false,
    ...(credentialsFile !== '' && { credentialsFile }),
  })
  // A bare NATS client cannot find the token of `meseta up` by itself.
  const token = localTokenFor(nats_url, env)
  return {
    MESETA_NATS_URL: token === undefined ? servers.join(',') : withToken(nats_url, token),
    MESETA_CLUSTER: options.cluster,
    ...(nats_ca && { MESETA_NATS_CA: absolute(nats_ca) }),
    ...(nats_cert && { MESETA_NATS_CERT: absolute(nats_cert) }),
    ...(nats_key && { MESETA_NATS_KEY: absolute(nats_key) }),
  }
}

/**
 * Resolves with the program's exit code, as a shell reports it.
 * @param env the program's, before the login is added
 * @throws CommandError with the scheduler's refusal
 */
export async function runWithLogin(
  client: ClusterClient,
  name: string,
  framework: Wanted,
  words: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const ask = async (renew: boolean, timeoutMs: number) => {
    const lease_login = { name: advisedName(client, name), framework, renew }
    const call = { type: 'LEASE_LOGIN', lease_login }
    const send = () => client.request(client.subjects.workCall, call, timeoutMs) as Promise<object>
    // The first call waits for a scheduler that is starting. A renewal has its own retries.
    const answer = await (renew ? send() : client.scheduler.send(call, send))
    return (answer as Reply<typeof LeaseLogin>).lease_login
  }
  const issue = `With "meseta up", leave out --secure. On another cluster, run "meseta security issue framework ${name}", and start the program with the variables that it prints.`
  const first = await ask(false, leaseTimeoutMs).catch((error) => {
    if (error instanceof CommandError && error.details.needs_role !== undefined)
      throw new CommandError(error.code, error.message, issue, { details: error.details })
    if (codeOf(error) !== 'NO_RESPONDERS') throw error
  })
  if (first?.variables === undefined)
    throw new CommandError(
      'NO_SCHEDULER',
      'the cluster has no leading scheduler',
      'Try again when "meseta service ls" answers.',
    )
  const { variables, credentials } = first
  if (credentials === undefined) return run(words, { ...env, ...variables })
  const directory = mkdtempSync(join(tmpdir(), 'meseta-login-'))
  const file = join(directory, 'framework.creds')
  // Clients read the file at each login, so it must never be incomplete.
  const store = (text: string) => {
    writeFileSync(`${file}.new`, text, { mode: 0o600 })
    renameSync(`${file}.new`, file)
  }
  const stop = keepLease(systemClock, first, ask, store)
  try {
    store(credentials)
    return await run(words, { ...env, ...variables, MESETA_NATS_CREDENTIALS: file })
  } finally {
    stop()
    rmSync(directory, { recursive: true, force: true })
  }
}

/** It waits for the program also after a signal, because a teardown still needs the login. */
function run([program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', env })
  const forgetSignals = onSignals((signal) => {
    // A terminal sends Ctrl-C to the program itself.
    if (signal !== 'SIGINT' || !isatty(0)) child.kill(signal)
  })
  return new Promise<number>((resolve, reject) => {
    child.once('exit', (code, signal) => resolve(code ?? 128 + constants.signals[signal!]))
    child.once('error', ({ message }) => {
      const advice = 'Give the program and its arguments as separate words, after --.'
      reject(new CommandError('NOT_FOUND', `cannot start ${program}: ${message}`, advice))
    })
  }).finally(forgetSignals)
}
