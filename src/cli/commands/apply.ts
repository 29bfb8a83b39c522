/** `meseta apply` and `meseta plan`: services and jobs from files. */
import Type from 'typebox'
import type { WorkChange } from '../../../protocol/work/index.ts'
import { withCluster } from '../../cluster/connection.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { readApplication } from '../../submit/application/application.ts'
import { applyApplication, planApplication } from '../../submit/application/deploying.ts'
import { composeSettings, orphanSetting } from '../../submit/application/project.ts'
import { renderChanges, renderPlan } from '../../submit/applying.ts'
import { roleSetting } from '../../submit/client.ts'
import { warnOfUnservedPorts } from '../../submit/unserved-ports.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { command } from '../options/command.ts'
import { fileSetting, filesOf } from '../options/files.ts'

const own = {
  ...fileSetting,
  ...composeSettings,
  ...orphanSetting,
  share_data: Type.Boolean({
    description: 'Compose: let services write to data that a service outside the files writes to',
    default: false,
  }),
}
const shared = { ...connectionSettings, ...roleSetting, ...outputSettings }

/** A warning that came before a setup step is not repeated with the list of changes. */
function warningOnce(terminal: Terminal): Terminal {
  const said = new Set<string>()
  return {
    ...terminal,
    note(line) {
      if (!said.has(line)) terminal.note(line)
      if (line.startsWith('warning: ')) said.add(line)
    },
  }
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
    ['meseta apply -f compose.yaml --remove-orphans', 'also remove what has left the file'],
    ['meseta apply -f - < shop.yaml', 'from standard input'],
  ],
  shared,
  own,
  async run({ options, operands, terminal }) {
    const applicationIn = await readApplication(filesOf(options.file, operands), options, terminal)
    return withCluster(options, async (client) => {
      const application = await applicationIn(client)
      const once = warningOnce(terminal)
      const changes = await applyApplication(client, application, once)
      terminal.out(renderChanges(changes, options.output, once))
      const applied = changes.filter((each): each is WorkChange => each.change !== 'remove')
      await warnOfUnservedPorts(client, applied, application.documents, terminal)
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
