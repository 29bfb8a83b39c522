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
    const names = await resolveWorkloads(client, 'job', operands)
    const once = new Set<string>()
    const documents = await readDocuments(names, async (name) => {
      const { job, document } = await describeJob(client, name)
      if (job.follows_once) once.add(name)
      return document
    })
    for (const name of options.output === 'name' ? [] : names.filter((each) => once.has(each))) {
      const text = `${name} follows only one run of each parent. Apply this file to make it follow every run.`
      if (options.output === 'json') terminal.note(`warning: ${text}`)
      else terminal.out(`# ${text}\n`)
    }
    terminal.out(renderDocuments('job', documents, options.output))
  },
})
