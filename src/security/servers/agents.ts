/** The logins of the agents that hosts run. */
import { CommandError } from '../../base/command-error.ts'
import { agentName } from './server.ts'
import type { Draft } from './shared-authority.ts'

/** @throws CommandError CONFLICT if a login of another role has its name */
export function issueAgent({ authority }: Draft, host: string, now: Date): void {
  const name = agentName(host)
  const { role = 'agent' } = authority.find(name) ?? {}
  if (role !== 'agent')
    throw new CommandError('CONFLICT', `${name} is a login of the role ${role}`, otherName)
  authority.issue({ role, name }, now)
}

export const otherName = 'Choose another name with --name.'
