/** The versions and the recent failures of a service. */

import type { Reply } from '../../../../protocol/schemas/message.ts'
import {
  type GetService,
  GetVersions,
  type ServiceCompletion,
  type ServiceFailure,
  type ServiceState,
} from '../../../../protocol/work/index.ts'
import { defined } from '../../../../src/base/defined.ts'
import type { EndedRow, FailureRow, ServiceHistory } from '../../../../src/ui/view-models/index.ts'
import { differencesOf } from '../../../../src/workloads/differences.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import { outputLink, sandboxOf } from '../task-output.ts'
import type { Page } from './sources.ts'

/** The failures of versions that are wanted or still run. During a revert, the others are its cause. */
export function currentFailures(
  service: Pick<ServiceState, 'state' | 'version'>,
  instances: ReadonlyArray<{ readonly version: number }>,
  failures: readonly ServiceFailure[],
): readonly ServiceFailure[] {
  if (service.state === 'reverting') return failures
  const versions = new Set([service, ...instances].map(({ version }) => version))
  return failures.filter(({ version }) => versions.has(version))
}

export async function serviceHistory(
  { service: { name }, failures = [], reverts_to }: Reply<typeof GetService>['get_service'],
  current: readonly ServiceFailure[],
  page: Page,
): Promise<ServiceHistory> {
  const last = current.at(-1)
  const [{ get_versions }, sandbox] = await Promise.all([
    askScheduler(GetVersions, { get_versions: { name } }, page.context),
    last && sandboxOf({ ...last, part: last.failed_part }, page),
  ])
  const versions = get_versions.versions.map(
    ({ number, created, author, outcome, document }, at, all) => {
      const differences = differencesOf(all[at - 1]?.document ?? document, document)
      return {
        number,
        created: created * 1000,
        fields: [...new Set(differences.map(({ path: [field = ''] }) => field))],
        ...defined({ author, outcome: outcome?.state }),
      }
    },
  )
  return {
    versions: versions.reverse(),
    failures: current.map(failureRow).reverse(),
    formerFailures: failures
      .filter((each) => !current.includes(each))
      .map(failureRow)
      .reverse(),
    ...defined({
      revertsTo: reverts_to,
      sandbox: sandbox && { agent: sandbox.agentId, path: sandbox.path },
    }),
  }
}

function failureRow(failure: ServiceFailure): FailureRow {
  return {
    ...endedRow(failure, outputLink({ ...failure, part: failure.failed_part })),
    reason: failure.reason,
    ...defined({ exitCode: failure.exit_code }),
  }
}

/** Which instance a task is, and where it runs. */
export function placeOf(task: Omit<ServiceCompletion, 'ended'>) {
  const { index, version, task_id, agent_id, hostname } = task
  return { index, version, task: task_id, agent: agent_id, host: hostname }
}

export function endedRow(task: ServiceCompletion, link: string): EndedRow {
  return { ...placeOf(task), link, ended: task.ended * 1000 }
}
