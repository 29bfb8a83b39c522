/**
 * Gives this process and its children a state directory of their own. `meseta up` keeps its data there, and
 * commands find their cluster there, so a test never meets the machine's cluster or that of another test.
 */
import { chmodSync } from 'node:fs'
import { temporaryDirectory } from './temp.ts'

process.env.XDG_STATE_HOME = temporaryDirectory('state')
// Tasks of other users must be able to enter their sandboxes.
chmodSync(process.env.XDG_STATE_HOME, 0o711)
// Under sudo, `meseta up` would also leave a record for the caller.
delete process.env.SUDO_UID
