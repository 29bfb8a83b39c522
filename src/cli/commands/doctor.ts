/** `meseta doctor`: checks the host and the cluster, with advice for each problem. */

import { exitCodes } from '../../base/command-error.ts'
import { examine } from '../../host/doctor/examine.ts'
import type { Finding } from '../../host/doctor/finding.ts'
import { showFinding } from '../../host/doctor/finding.ts'
import { connectionSettings, outputSettings } from '../../settings/shared-settings.ts'
import { renderJson } from '../../terminal/listing.ts'
import { command } from '../options/command.ts'

export const doctorCommand = command({
  name: 'doctor',
  summary: 'Check this machine and the cluster, with advice for each problem.',
  about: 'Exits with 1 if a check has failed.',
  examples: [
    ['meseta doctor', 'this host, the broker, the masters and the agents'],
    ['meseta doctor --nats nats://broker:4222', 'the cluster at another broker'],
  ],
  shared: { ...connectionSettings, ...outputSettings },
  async run({ options, terminal }) {
    const findings: Finding[] = []
    for await (const finding of examine(options, terminal.env)) {
      findings.push(finding)
      if (options.output !== 'json') showFinding(finding, terminal)
    }
    if (options.output === 'json') terminal.out(renderJson(findings))
    return findings.some(({ level }) => level === 'bad') ? exitCodes.failure : exitCodes.ok
  },
})
