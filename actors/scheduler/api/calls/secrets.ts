/** Operators' calls about secrets (protocol/work/secrets.ts). */

import { timingSafeEqual } from 'node:crypto'
import { roleOfName, shortName } from '../../../../protocol/work/names.ts'
import { SECRET_BYTES_MAX, type SecretState } from '../../../../protocol/work/secrets.ts'
import { defined } from '../../../../src/base/defined.ts'
import { entries } from '../../../../src/runtime/paging/index.ts'
import { encrypt, referenceProblem } from '../../../../src/security/secrets/index.ts'
import { ROLE, ROLE_TAKES } from '../../../../src/workloads/task-spec.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import type { Workload } from '../../core/workload.ts'
import { secretsOfData } from '../../data/retained.ts'
import {
  removeSecret,
  type StoredSecret,
  saveSecret,
  secretPrefix,
  secretValue,
  TOTAL_BYTES_MAX,
  usersOfSecrets,
} from '../../secrets/store.ts'
import { activeVersions } from '../../services/service.ts'
import type { ServicesState } from '../../services/state.ts'
import { checkCertificate } from '../../services/traffic/certificates.ts'
import { reassignRoutes } from '../../services/traffic/routing.ts'
import {
  beginUpdates,
  formerValueOf,
  formerValuesAfterChange,
  outdatedServices,
} from '../../services/updates/secrets.ts'
import { ServiceWorkload, servicesOf, serviceWorkloads } from '../../services/workload.ts'
import { maySee, mayUse } from '../access.ts'
import type { Caller, Handlers } from '../handlers.ts'

/** With its role, it must fit the name of a variable of the state. */
const NAME_LENGTH_MAX = 100

export const secretCalls: Handlers<ServicesState, 'GET_SECRETS' | 'SET_SECRET' | 'REMOVE_SECRET'> =
  {
    GET_SECRETS(state, _call, answer, caller) {
      const users = usersOfSecrets(state)
      const all = [...state.secrets.stored]
        .filter(([name]) => mayUse(caller, name))
        .sort(([a], [b]) => (a < b ? -1 : 1))
      const owners = dataOwnersBySecret(state, caller)
      const describe = ([name, secret]: (typeof all)[number]): SecretState => ({
        ...secretState(state, name, secret, visibleTo(caller, users.get(name))),
        ...defined({ data_of: owners.get(name)?.map(({ service }) => service) }),
      })
      answer.listed({ get_secrets: { secrets: entries(all, describe) } })
    },

    SET_SECRET(state, { set_secret: { name, value: view, plan, author: given } }, answer, caller) {
      // A copy, because the data is a view into a buffer of the connection.
      const value = new Uint8Array(view)
      const problem = problemOfName(name) ?? problemOfSize(state, name, value)
      if (problem !== undefined) return answer.refused(invalid(problem))
      const checked = checkCertificate(state, servicesOf(state).values(), name, value)
      if (!checked.ok) return answer.refused(conflict(checked.error))
      const { cx, records, secrets } = state
      const author = caller?.principal ?? given
      const warnings = checked.value.length > 0 && { warnings: checked.value }
      const done = (change: string, updates: string[]) =>
        answer.done({ set_secret: { name, change, updates, ...warnings } })
      if (plan && !state.secrets.stored.has(name))
        return done('create', plannedUpdates(state, name, true))
      secrets.keys.withKey((key) => {
        if (!key.ok) return answer.refused(key.error)
        const present = secrets.stored.get(name)
        const isSame = isEqual(secretValue(state.secrets, name), value)
        const change = isSame ? 'none' : present === undefined ? 'create' : 'change'
        if (plan) return done(change, plannedUpdates(state, name, !isSame))
        // The same value repeats the updates that have failed.
        const update = () => beginUpdates(state, name, author, (updates) => done(change, updates))
        if (isSame) return records.whenWritten(secretPrefix + name, update)
        const secret: StoredSecret = {
          version: (present?.version ?? 0) + 1,
          set_ms: cx.now(),
          ...(author !== undefined && { author }),
          value: encrypt(name, value, key.value, cx.random),
          former: formerValuesAfterChange(state, name),
          is_new: true,
        }
        saveSecret(secrets, name, secret, () => {
          reassignRoutes(state)
          update()
        })
      })
    },

    REMOVE_SECRET(state, { remove_secret: { name } }, answer, caller) {
      if (!state.secrets.stored.has(name)) return answer.refused(notFound('secret', name))
      const users = usersOfSecrets(state).get(name)
      if (users !== undefined) {
        const named = visibleTo(caller, users).map(
          ({ record }) => `the ${record.replace('/', ' ')}`,
        )
        const problem = `The secret ${name} is used by ${named.join(', ') || 'the work of another login'}. Take it out of the documents first, and wait until their tasks are replaced.`
        return answer.refused(conflict(problem))
      }
      removeSecret(state.secrets, name, answer.removing(secretPrefix + name))
    },
  }

function plannedUpdates(state: ServicesState, name: string, isNewValue: boolean): string[] {
  return outdatedServices(state, name, isNewValue)
    .map(({ document }) => document.name)
    .sort()
}

function problemOfName(fullName: string): string | undefined {
  const role = roleOfName(fullName)
  const name = shortName(fullName)
  if (role !== undefined && !ROLE.test(role)) return `${JSON.stringify(role)} must be ${ROLE_TAKES}`
  if (name.length > NAME_LENGTH_MAX)
    return `the name of a secret has at most ${NAME_LENGTH_MAX} characters`
  return referenceProblem({ name })
}

function problemOfSize({ secrets }: ServicesState, name: string, { length }: Uint8Array) {
  if (length > SECRET_BYTES_MAX) return `a secret has at most ${SECRET_BYTES_MAX / 1024} KiB`
  let total = length
  for (const [other, { value }] of secrets.stored) if (other !== name) total += value.data.length
  return total > TOTAL_BYTES_MAX
    ? `all secrets together have at most ${TOTAL_BYTES_MAX / 2 ** 20} MiB`
    : undefined
}

function isEqual(a: Uint8Array | undefined, b: Uint8Array): boolean {
  return a?.length === b.length && timingSafeEqual(a, b)
}

function visibleTo(caller: Caller | undefined, users: readonly Workload[] = []): Workload[] {
  return users.filter((each) => maySee(caller, each))
}

function dataOwnersBySecret(state: ServicesState, caller: Caller | undefined) {
  const pairs = serviceWorkloads(state)
    .filter((workload) => maySee(caller, workload))
    .flatMap(({ document }) =>
      secretsOfData(state.data, document).map((secret) => ({ secret, service: document.name })),
    )
  return Map.groupBy(pairs, ({ secret }) => secret)
}

function secretState(
  state: ServicesState,
  name: string,
  secret: StoredSecret,
  users: readonly Workload[],
): SecretState {
  const used_by = users.map((user): SecretState['used_by'][number] => {
    if (!(user instanceof ServiceWorkload)) return { kind: 'job', name: user.document.name }
    const service = user.document
    const outdated = activeVersions(service).some((each) => formerValueOf(secret, service, each))
    return { kind: 'service', name: service.name, ...(outdated && { outdated }) }
  })
  return {
    name,
    version: secret.version,
    set: secret.set_ms / 1000,
    ...(secret.author !== undefined && { author: secret.author }),
    used_by,
    ...(secretValue(state.secrets, name) === undefined && { locked: true }),
  }
}
