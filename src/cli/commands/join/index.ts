/** `meseta join`: adds this host to a cluster. */

import { readFileSync } from 'node:fs'
import { usage } from '../../../base/command-error.ts'
import { decodeText } from '../../../base/input/file-text.ts'
import { repairFiles } from '../../../host/files/damage.ts'
import { Host } from '../../../host/files/host.ts'
import { requireOriginal } from '../../../host/files/identity.ts'
import { noteEvenCount } from '../../../host/files/membership.ts'
import { checkProxy, saveProxy } from '../../../host/files/proxy.ts'
import { enrol } from '../../../host/setup/joining.ts'
import { launch, launchSettings } from '../../../host/setup/launch.ts'
import { flagsAgainstServer, savePreemption, setupSettings } from '../../../host/setup/setup.ts'
import { joinTokenPrefix } from '../../../security/servers/join-tokens.ts'
import * as option from '../../../settings/option.ts'
import { yesSetting } from '../../../settings/shared-settings.ts'
import { command } from '../../options/command.ts'
import { ignoredWarning, warnOfIgnored } from '../../options/ignored-flags.ts'
import { joinWithCredentials } from './credentials.ts'

const own = {
  ...setupSettings,
  replace: option.text('a lost server to remove first', 'NAME'),
  dir: option.text(
    'directory for the files (default: /var/lib/meseta or ~/.local/state/meseta; for a login, /etc/meseta or ~/.config/meseta)',
    'DIR',
  ),
  ...launchSettings,
}

export const joinCommand = command({
  name: 'join',
  operands: '<token> [servers]',
  summary: 'Add this host to a cluster, as a server or as an agent.',
  about:
    '"meseta init" and "meseta join-token create" print the whole command. The token decides what the host becomes. Any one ' +
    'of the servers, which are separated by commas, is enough. The host then runs as the service meseta, or without systemd as ' +
    '"meseta daemon" in the background. "-" reads the token from standard input.\n\n' +
    'With a token from "meseta security issue --join", it starts nothing, and only writes the credentials and a ' +
    'configuration file: as root in /etc/meseta, otherwise in ~/.config/meseta. Other settings in that file stay.',
  examples: [
    ['meseta join meseta2.agent.Wv3k... 10.0.0.1', 'as an agent'],
    ['meseta join meseta2.agent.Wv3k... 10.0.0.1 --proxy', 'with a proxy on port 80'],
    ['meseta join meseta2.server.Wv3k... 10.0.0.1 --replace host2', 'in place of a lost server'],
    ['meseta security issue operator ann --join | ssh laptop meseta join -', 'only a login'],
  ],
  shared: yesSetting,
  own,
  async run({ options, operands: [given = '', servers = ''], terminal, sources }) {
    const text = (given === '-' ? readInput() : given).trim()
    const isLogin = servers === '' ? !text.startsWith(joinTokenPrefix) : text.startsWith('meseta1.')
    if (isLogin) {
      const used = ['--dir', '--yes', '--config']
      const flags = [...sources.flags.keys()].filter((flag) => !used.includes(flag))
      const ignored = servers === '' ? flags : [servers, ...flags]
      if (ignored.length > 0) terminal.note(ignoredWarning(ignored, 'with the token of a login'))
      return joinWithCredentials(text, options.dir, terminal)
    }
    const host = new Host(options.dir, terminal.env)
    repairFiles(host)
    const wasServer = host.server !== undefined && host.hasKeys
    requireOriginal(host)
    await checkProxy(host, options)
    await enrol(host, text, servers, options, sources, terminal)
    if (wasServer)
      warnOfIgnored(
        { sources, terminal },
        [...flagsAgainstServer(host, options), '--replace'],
        'because this host already is a server',
      )
    else if (host.server === undefined)
      warnOfIgnored({ sources, terminal }, ['--port'], 'with the token of an agent')
    saveProxy(host, options)
    savePreemption(host, options, wasServer, terminal)
    await launch(host, options, terminal, async () => {
      const { file, server } = host
      const role = server === undefined ? 'an agent' : 'a server'
      terminal.out(`${file?.name} has joined the cluster ${file?.cluster} as ${role}.\n`)
      if (server === undefined) return
      const { servers, replacement } = host.shared
      if (replacement?.pending === undefined) noteEvenCount(servers.length, terminal)
      else terminal.note('Too few servers have the new keys yet. Go on with the next one.')
    })
  },
})

function readInput(): string {
  const text = decodeText(readFileSync(0))
  if (!text.ok) throw usage(`standard input: ${text.error}`)
  return text.value
}
