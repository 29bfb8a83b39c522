import { outputSettings } from '../../../settings/shared-settings.ts'
import { describeJob, roleSetting } from '../../../submit/client.ts'
import { aboutExport, readDocuments, renderDocuments } from '../../../submit/exporting.ts'
import { resolveWorkloads } from '../../../submit/names.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

export const jobExport = clusterCommand({
  name: 'export',
  operands: '[names...]',
  summary: 'Print the documents of jobs as a file for "apply".',
  about: aboutExport,
  examples: [
    ['meseta job export backup > backup.toml', 'edit it, then: meseta apply -f backup.toml'],
  ],
  shared: { ...roleSetting, ...outputSettings },
  async run({ options, operands, client, terminal }) {
    const documents = await readDocuments(
      await resolveWorkloads(client, 'job', operands),
      async (name) => (await describeJob(client, name)).document,
    )
    terminal.out(renderDocuments('job', documents, options.output))
  },
})
