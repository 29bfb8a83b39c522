/** Weights of roles: their relative shares of the cluster. */
import { UpdateWeights } from '../../../protocol/allocator/index.ts'
import { MesetaError } from '../../../protocol/errors.ts'
import type { RegistryOperation } from '../../../protocol/master/registrar.ts'
import type { WeightInfo } from '../../../protocol/operator/index.ts'
import { ok } from '../../../protocol/result.ts'
import { roleNameError } from '../../../src/resources/index.ts'
import { parseWeights } from '../../../src/resources/weights.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { rescindAll } from '../books/offers.ts'
import { store } from '../books/registry.ts'
import type { MasterState } from '../books/state.ts'
import type { MasterOptions } from '../options.ts'
import { type Answer, invalid } from './answer.ts'

/** UPDATE_WEIGHTS. */
export function updateWeights(
  state: MasterState,
  infos: readonly WeightInfo[],
  answer: Answer,
  cx: Context,
): undefined {
  const problem = weightProblem(infos)
  if (problem !== undefined) return answer(invalid(`update_weights.weight_infos${problem}`))
  const weights = Object.fromEntries(infos.map(({ role, weight }) => [weightRole(role), weight]))
  change(state, weights, [{ type: 'UPDATE_WEIGHTS', weights }], answer, cx)
}

/** REMOVE_WEIGHTS: resets roles to their weight in the option `weights`, as in a new cluster. */
export function removeWeights(
  state: MasterState,
  given: readonly string[],
  answer: Answer,
  cx: Context,
): undefined {
  if (given.length === 0) return answer(invalid('remove_weights.roles: must contain a role'))
  const configured = configuredWeights(state.options)
  const roles = given.map(weightRole)
  const weights = Object.fromEntries(roles.map((role) => [role, configured.get(role) ?? 1]))
  const kept = Object.entries(weights).filter(([role]) => configured.has(role))
  const operations: RegistryOperation[] = [
    { type: 'REMOVE_WEIGHTS', roles: roles.filter((role) => !configured.has(role)) },
    { type: 'UPDATE_WEIGHTS', weights: Object.fromEntries(kept) },
  ]
  change(state, weights, operations, answer, cx)
}

/** Writes weights, informs the allocator, and rescinds all offers if one of the roles is in use. */
function change(
  state: MasterState,
  weights: Readonly<Record<string, number>>,
  operations: RegistryOperation[],
  answer: Answer,
  cx: Context,
): undefined {
  store(state, operations, cx, () => {
    cx.send(state.allocator, UpdateWeights, { weights })
    const inUse = [...state.frameworks.values()].some(({ roles }) =>
      roles.some((role) => Object.hasOwn(weights, role)),
    )
    const offers = inUse ? [...state.offers.values()] : []
    inSlices(rescindAll(state, offers, cx), cx, () => answer(ok({})))
  })
}

/**
 * The weights of the option.
 * @throws MesetaError USAGE that names the invalid entry
 */
export function configuredWeights({
  weights,
}: Pick<MasterOptions, 'weights'>): ReadonlyMap<string, number> {
  const parsed = parseWeights(weights)
  if (!parsed.ok) throw new MesetaError('USAGE', { problem: `weights: ${parsed.error}` })
  return parsed.value
}

/** The role that a call means. */
export function weightRole(role = ''): string {
  return role.trim()
}

function weightProblem(infos: readonly WeightInfo[]): string | undefined {
  if (infos.length === 0) return ': must contain a role'
  for (const [index, { role, weight }] of infos.entries()) {
    const wrong = roleNameError(weightRole(role))
    if (wrong !== undefined) return `[${index}].role: ${wrong}`
    if (!(weight > 0) || !Number.isFinite(weight)) return `[${index}].weight: must be above 0`
  }
  return undefined
}
