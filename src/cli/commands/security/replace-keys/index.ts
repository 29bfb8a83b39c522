/** `meseta security replace-keys`. Guide: docs/operate/keys.md. */

import { directorySetting, placeOf } from '../../../../host/authority/place.ts'
import { launchSettings } from '../../../../host/setup/launch.ts'
import { yesSetting } from '../../../../settings/shared-settings.ts'
import { command } from '../../../options/command.ts'
import { warnOfIgnored } from '../../../options/ignored-flags.ts'
import { replaceInDirectory } from './directory.ts'
import { replaceOnServer } from './server.ts'

export const replaceKeysCommand = command({
  name: 'replace-keys',
  summary: 'Replace all keys of the cluster, after a theft or a leak.',
  about:
    'Replaces the authority, all signing keys and certificates, and the key of the secrets. All logins and tokens end. ' +
    'Services, jobs, secrets, volumes, teams and quotas stay. Only tasks that have a login restart. Run it on one server; it prints what to ' +
    'run on each other host. Without --yes, it only shows what it would keep and end. If it is interrupted, repeat it.',
  examples: [
    ['meseta security replace-keys', 'show the servers that stay, and the logins that end'],
    ['meseta security replace-keys --yes', 'replace the keys'],
  ],
  shared: yesSetting,
  own: { ...directorySetting, timeout_ms: launchSettings.timeout_ms },
  async run({ options, terminal, sources }) {
    const place = placeOf(options.dir, terminal)
    const { host } = place
    if (host === undefined)
      warnOfIgnored({ sources, terminal }, ['--timeout'], 'because this host is not a server')
    if (host === undefined) await replaceInDirectory(place, options, terminal)
    else await replaceOnServer(host, place.open(), options, terminal)
  },
})
