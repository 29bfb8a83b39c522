/** How the verbs of `meseta entity` reach a service. */
import { runsUnbundled } from '../../../cluster/entities.ts'
import { type Reach, type ServiceOptions, withActors } from '../../../cluster/service-actors.ts'
import { connectionSettings, outputSettings } from '../../../settings/shared-settings.ts'
import type { Outcome } from '../../options/command.ts'

export const shared = { ...connectionSettings, ...outputSettings }

export function reaching(options: ServiceOptions, use: (reach: Reach) => Outcome): Outcome {
  return runsUnbundled() ?? withActors(options, use)
}
