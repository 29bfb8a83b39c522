/** The versions and the recent failures of a service. */
import type { Reply } from '../../../../protocol/message.ts'
import { type GetService, GetVersions } from '../../../../protocol/work/index.ts'
import { causeOf } from '../../../../protocol/work/older-wording.ts'
import type { ServiceHistory } from '../../../../src/ui/service-view-models.ts'
import { differencesOf } from '../../../../src/workloads/differences.ts'
import { askScheduler } from '../../cluster/ask-scheduler.ts'
import type { Contents } from '../../mirror/index.ts'
import { withoutUndefined } from '../rows.ts'
import { outputLink, sandboxOf } from '../task-output.ts'
import type { ViewSources } from './sources.ts'

export async function serviceHistory(
  { service: { name }, failures = [], reverts_to }: Reply<typeof GetService>['get_service'],
  contents: Contents,
  sources: ViewSources,
): Promise<ServiceHistory> {
  const last = failures.at(-1)
  const [{ get_versions }, sandbox] = await Promise.all([
    askScheduler(GetVersions, { get_versions: { name } }, sources.context),
    last && sandboxOf({ ...last, part: causeOf(last).failed_part }, contents, sources),
  ])
  const versions = get_versions.versions.map(
    ({ number, created, author, outcome, document }, at, all) => {
      const differences = differencesOf(all[at - 1]?.document ?? document, document)
      return {
        number,
        created: created * 1000,
        fields: [...new Set(differences.map(({ path: [field = ''] }) => field))],
        ...withoutUndefined({ author, outcome: outcome?.state }),
      }
    },
  )
  return {
    versions: versions.reverse(),
    failures: failures.toReversed().map((each) => ({
      index: each.index,
      version: each.version,
      task: each.task_id,
      link: outputLink({ ...each, part: causeOf(each).failed_part }),
      agent: each.agent_id,
      host: each.hostname,
      ended: each.ended * 1000,
      reason: each.reason,
      ...withoutUndefined({ exitCode: each.exit_code }),
    })),
    ...withoutUndefined({
      revertsTo: reverts_to,
      sandbox: sandbox && { agent: sandbox.agentId, path: sandbox.path },
    }),
  }
}
