/** How the verbs of `meseta entity` reach a service. */

import { absenceOf } from '../../../../protocol/entities/history.ts'
import { TIMEOUT_MS_MAX } from '../../../../protocol/entities/index.ts'
import { CommandError } from '../../../base/command-error.ts'
import {
  clientOf,
  findType,
  type Handle,
  type HostedType,
  type Inspection,
  runsUnbundled,
} from '../../../cluster/entities.ts'
import {
  type Reach,
  type ServiceOptions,
  serviceSetting,
  withActors,
} from '../../../cluster/service-actors.ts'
import * as option from '../../../settings/option.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import type { Invocation, Outcome } from '../../options/command.ts'

export const shared = { ...connectionSettings, ...outputSettings }

export function reaching(options: ServiceOptions, use: (reach: Reach) => Outcome): Outcome {
  return runsUnbundled() ?? withActors(options, use)
}

export const requestSettings = {
  ...serviceSetting,
  timeout_ms: option.integer(
    'how long to wait for the entity, also while its nodes fail, in milliseconds',
    30_000,
    { minimum: 1, maximum: TIMEOUT_MS_MAX, placeholder: 'MS' },
  ),
}

export function withEntity(
  {
    options,
    operands: [type = '', id = ''],
    terminal,
  }: Invocation<ServiceOptions & { readonly timeout_ms: number }>,
  use: (entity: Handle, hosted: HostedType, id: string, timeoutMs: number, reach: Reach) => Outcome,
): Outcome {
  return reaching(options, async (reach) => {
    const untilMs = performance.now() + options.timeout_ms
    const hosted = await findType(reach, type, terminal.env.MESETA_SERVICE, untilMs)
    // The search may have used up the time, and the request still needs a chance.
    const leftMs = Math.max(
      Math.ceil(untilMs - performance.now()),
      Math.min(options.timeout_ms, 5_000),
    )
    return use((await clientOf(reach, hosted)).get(id), hosted, id, leftMs, reach).catch(
      (error) => {
        // The usual advice is about the releases of nodes.
        throw error.code === 'NOT_UNDERSTOOD' ? new CommandError(error.code, error.message) : error
      },
    )
  })
}

export function absent(type: string, id: string, timers: Inspection['timers'] = []): CommandError {
  const next = timers.some(({ error }) => error !== undefined)
    ? `Correct the cause. The message is tried again, and "meseta entity stuck ${type}" lists it from its third failure on.`
    : `To list those that do: meseta entity ls ${type}`
  return new CommandError('NOT_FOUND', `the entity ${absenceOf(`${type}/${id}`, timers)}`, next)
}
