/** `meseta apply` and `meseta plan`: services and jobs from files. */
import Type from 'typebox'
import { usage } from '../../base/command-error.ts'
import { withCluster } from '../../cluster/connection.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { renderChanges, renderPlan } from '../../submit/applying.ts'
import { roleSetting } from '../../submit/client.ts'
import { command } from '../options/command.ts'
import { readApplication } from '../workloads/application.ts'
import { composeSettings } from '../workloads/compose.ts'
import { applyApplication, planApplication } from '../workloads/deploying.ts'

export const fileSetting = {
  file: Type.Array(Type.String(), {
    description: 'document in TOML, YAML or JSON, or a Compose file; - for standard input',
    default: [],
    short: 'f',
    placeholder: 'FILE',
  }),
}
const own = { ...fileSetting, ...composeSettings }
const shared = { ...connectionSettings, ...roleSetting, ...outputSettings }

export function filesOf(file: readonly string[], operands: readonly string[]): readonly string[] {
  const files = [...file, ...operands]
  if (files.length === 0) throw usage('no document given')
  return files
}

export const applyCommand = command({
  name: 'apply',
  operands: '[files...]',
  summary: 'Create or update services and jobs from files.',
  about:
    'Services and jobs that are not in the files are not changed. Several Compose files are one project, in which later files override earlier ones.',
  examples: [
    ['meseta apply -f shop.toml', 'create or update its services and jobs'],
    ['meseta apply -f compose.yaml', 'a project of Docker Compose, with its .env'],
    ['meseta apply -f - < shop.yaml', 'from standard input'],
  ],
  shared,
  own,
  async run({ options, operands, terminal }) {
    const applicationIn = await readApplication(filesOf(options.file, operands), options, terminal)
    return withCluster(options, async (client) => {
      const changes = await applyApplication(client, await applicationIn(client), terminal)
      terminal.out(renderChanges(changes, options.output, terminal))
    })
  },
})

export const planCommand = command({
  name: 'plan',
  operands: '[files...]',
  summary: 'Show what "apply" would change, without changing anything.',
  examples: [
    ['meseta plan -f shop.toml', 'old and new values, and which of them restart instances'],
    ['meseta plan -f compose.yaml', 'also what cannot be converted, with its line'],
  ],
  shared,
  own,
  async run({ options, operands, terminal }) {
    const applicationIn = await readApplication(filesOf(options.file, operands), options, terminal)
    return withCluster(options, async (client) => {
      const changes = await planApplication(client, await applicationIn(client), terminal)
      terminal.out(renderPlan(changes, options.output, terminal))
    })
  },
})
