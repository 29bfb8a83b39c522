/** `meseta apply` and `meseta plan`: services and jobs from files. */
import Type from 'typebox'
import { withCluster } from '../cluster/connection.ts'
import { usage } from '../errors.ts'
import { command } from '../options/command.ts'
import { connectionSettings, outputSettings } from '../options/shared-settings.ts'
import { applyWork, planWork, renderChanges, renderPlan } from '../workloads/applying.ts'
import { roleSetting } from '../workloads/client.ts'
import { readWork } from '../workloads/reading.ts'

const own = {
  file: Type.Array(Type.String(), {
    description: 'document in TOML, YAML or JSON; - for standard input',
    default: [],
    short: 'f',
    placeholder: 'FILE',
  }),
}
const shared = { ...connectionSettings, ...roleSetting, ...outputSettings }

function filesOf(file: readonly string[], operands: readonly string[]): readonly string[] {
  const files = [...file, ...operands]
  if (files.length === 0) throw usage('no document given')
  return files
}

export const applyCommand = command({
  name: 'apply',
  operands: '[files...]',
  summary: 'Create or update services and jobs from files.',
  about: 'Services and jobs that are not in the files are not changed.',
  examples: [
    ['meseta apply -f shop.toml', 'create or update its services and jobs'],
    ['meseta apply -f - < shop.yaml', 'from standard input'],
  ],
  shared,
  own,
  run: ({ options, operands, terminal }) => {
    const documents = readWork(filesOf(options.file, operands))
    return withCluster(options, async (client) =>
      terminal.out(renderChanges(await applyWork(client, documents), options.output, terminal)),
    )
  },
})

export const planCommand = command({
  name: 'plan',
  operands: '[files...]',
  summary: 'Show what "apply" would change, without changing anything.',
  examples: [
    ['meseta plan -f shop.toml', 'old and new values, and which of them restart instances'],
  ],
  shared,
  own,
  run: ({ options, operands, terminal }) => {
    const documents = readWork(filesOf(options.file, operands))
    return withCluster(options, async (client) =>
      terminal.out(renderPlan(await planWork(client, documents), options.output, terminal)),
    )
  },
})
