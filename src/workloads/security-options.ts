/** Docker's `security_opt`, for Compose files and the option of the same name. */
import { err, ok, type Result } from '../../protocol/result.ts'
import { seccompFilter } from '../containers/images/index.ts'
import type { LinuxFields } from './linux-spec.ts'

type SecurityFields = Pick<LinuxFields, 'no_new_privileges' | 'seccomp'>

/**
 * The fields that one entry sets. The error is the end of a sentence.
 * @param readProfile gives the text of a file where the command runs, as Docker's client reads it
 */
export function securityFieldsOf(
  option: string,
  readProfile: (path: string) => string,
): Result<SecurityFields> {
  const [name, value = 'true'] = option.split(/[:=](.*)/s).map((each) => each.trim())
  // Docker reads the value with Go's ParseBool.
  if (name === 'no-new-privileges' && /^(?:[01tf]|true|false)$/i.test(value))
    return ok({ no_new_privileges: /^[1t]/i.test(value) || undefined })
  if (name === 'seccomp' && option !== name) {
    if (/^(?:builtin|default)$/i.test(value)) return ok({ seccomp: 'default' })
    if (/^unconfined$/i.test(value)) return ok({ seccomp: 'unconfined' })
    const text = readProfile(value)
    const filter = seccompFilter(text, [])
    if (!filter.ok) return err(`names a profile that ${filter.error}`)
    // Each version of a document stores it.
    return ok({ seccomp: JSON.stringify(JSON.parse(text)) })
  }
  // Tasks have no profile of AppArmor or SELinux to turn off.
  if (/^(?:apparmor unconfined|label disable)$/.test(`${name} ${value}`)) return ok({})
  return err('must be no-new-privileges, seccomp=default, seccomp=unconfined or seccomp=FILE')
}
