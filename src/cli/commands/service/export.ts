import { usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { notFound } from '../../../cluster/ids.ts'
import * as option from '../../../settings/option.ts'
import { outputSettings } from '../../../settings/shared-settings.ts'
import { describeService, listVersions, roleSetting } from '../../../submit/client.ts'
import {
  aboutExport,
  type Document,
  readDocuments,
  renderDocuments,
} from '../../../submit/exporting.ts'
import { resolveWorkloads } from '../../../submit/names.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

export const serviceExport = clusterCommand({
  name: 'export',
  operands: '[names...]',
  summary: 'Print the documents of services as a file for "apply".',
  about: aboutExport,
  examples: [
    ['meseta service export web > web.toml', 'edit it, then: meseta apply -f web.toml'],
    ['meseta service export web --at 3', 'the document of version 3'],
  ],
  shared: { ...roleSetting, ...outputSettings },
  own: {
    at: option.integer('number of a version, as in "service history"; 0 is the current one', 0, {
      minimum: 0,
      placeholder: 'VERSION',
    }),
  },
  async run({ options: { at, output }, operands, client, terminal }) {
    if (at > 0 && operands.length !== 1) throw usage('--at needs the name of one service')
    const names = await resolveWorkloads(client, 'service', operands)
    const documents = await readDocuments(names, (name) => serviceDocument(client, name, at))
    terminal.out(renderDocuments('service', documents, output))
  },
})

async function serviceDocument(client: ClusterClient, name: string, at: number): Promise<Document> {
  if (at === 0) return (await describeService(client, name)).document
  const versions = await listVersions(client, name)
  const version = versions.find(({ number }) => number === at)
  if (version !== undefined) return version.document
  const known = versions.map(({ number }) => String(number))
  throw notFound('version', String(at), known)
}
