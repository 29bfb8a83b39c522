/** `meseta host`: what this machine is to its cluster. */

import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import Type from 'typebox'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import { namesIn } from '../../cluster/ids.ts'
import { dismissLostHosts } from '../../host/authority/lost-hosts.ts'
import { damageOf, repairFiles } from '../../host/files/damage.ts'
import {
  dirFlag,
  Host,
  type HostFile,
  hostDirectorySetting,
  isRoot,
} from '../../host/files/host.ts'
import { agentDirectory, standingOf } from '../../host/files/identity.ts'
import { addressProblem } from '../../host/files/new-address.ts'
import { bindToMachine } from '../../host/machine/record.ts'
import { launch, launchSettings, stopDaemon } from '../../host/setup/launch.ts'
import { type Departure, leave, planDeparture } from '../../host/setup/leave.ts'
import { nodeLoginsOf } from '../../host/setup/node-logins.ts'
import { teardown } from '../../host/setup/teardown.ts'
import { leftovers, volumesOf, wipe } from '../../host/setup/wipe.ts'
import { confirmed, yesSetting } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { command, noun } from '../options/command.ts'
import { warnOfIgnored } from '../options/ignored-flags.ts'

const leaveCommand = command({
  name: 'leave',
  section: 'host_leave',
  summary: 'Take this host out of its cluster, and delete its data.',
  about:
    'Removes its server, stops the daemon, kills the tasks, marks its agent gone and revokes its logins. Then it deletes ' +
    "the host's data, with its volumes. Settings and backups stay. On a terminal it asks first, and elsewhere it needs --yes. " +
    'On a copy of a host, it changes nothing in the cluster. Repeat the command if it is interrupted.',
  examples: [
    ['meseta host leave', 'lists the volumes, and asks'],
    ['meseta host leave --yes', 'in a script'],
    ['meseta host leave --local --yes', 'when the cluster no longer exists'],
  ],
  shared: yesSetting,
  own: {
    local: Type.Boolean({ description: 'change nothing in the cluster', default: false }),
    ...hostDirectorySetting,
  },
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    const { name, cluster } = joined(host)
    if (!options.local && standingOf(host) === 'host') requireMeansToLeave(host)
    const departure = await planDeparture(host, options.local)
    const isHost = standingOf(host) === 'host'
    if (!options.yes) await confirm(consequenceOf(host, departure), terminal)
    const outcome = await leave(host, departure, terminal.note)
    const outcomes: Record<Departure, string> = {
      nothing: `The cluster is unchanged, and still has ${name}.`,
      host: `${name} has left the cluster ${cluster}.`,
      cluster: `The cluster ${cluster} has no server any more.`,
    }
    terminal.out(`${outcomes[outcome]} This machine is wiped, and can join as a new host.\n`)
    if (!isHost && hostname().split('.')[0] === name)
      terminal.note(
        `Its host name is still ${hostname()}. Change that first, to tell the two apart.`,
      )
  },
})

/** @throws CommandError NEEDS_OPERATOR if the host lacks a file with which it would tell the servers */
function requireMeansToLeave(host: Host): void {
  const damage = damageOf(host)
  if (damage === undefined) return
  const { name, agent } = joined(host)
  const steps = [
    ...(host.server === undefined ? [] : [`meseta server rm ${name} --yes`]),
    ...(agent ? [`meseta host lost ${name} --yes`] : []),
  ]
  const first = steps.length > 0 ? `"${steps.join(' && ')}" on a server that works, and ` : ''
  const next = `To leave without it, run ${first}"meseta host leave --local --yes${dirFlag(host)}" here.`
  throw new CommandError(
    damage.code,
    damage.message,
    `${next}\n  To repair the host instead: ${damage.advice}`,
  )
}

function consequenceOf(host: Host, departure: Departure): string {
  const { name, cluster } = joined(host)
  const effects: Record<Departure, string> = {
    nothing: `this machine loses its ${standingOf(host) === 'host' ? 'data' : 'copy'} of ${name}`,
    host: `${name} leaves the cluster ${cluster}, and loses its tasks and data`,
    cluster: `the cluster ${cluster} ends with its only server, and its keys and data are deleted`,
  }
  const logins = departure === 'host' ? nodeLoginsOf(host) : []
  const volumes = listing(', with these volumes', volumesOf(host))
  return effects[departure] + volumes + listing('\nThese logins end too', logins)
}

/** Empty without paths. */
function listing(title: string, paths: readonly string[]): string {
  return paths.length === 0 ? '' : [`${title}:`, ...paths].join('\n  ')
}

const teardownCommand = command({
  name: 'teardown',
  summary: 'End all that Meseta runs on this machine, and undo its changes to the system.',
  about:
    'Stops and disables the units, kills the tasks, and removes their mounts, control groups, bridge and firewall rules. ' +
    'The data stays unless you give --delete-data; settings and backups always do. ' +
    'It needs no cluster, and tells none: "meseta host leave" does that. On a terminal it asks first, and elsewhere it needs --yes.',
  examples: [
    ['meseta host teardown', 'keeps the data, so the host can start again'],
    ['meseta host teardown --delete-data', 'lists the volumes, and asks'],
    ['meseta host teardown --no-disable --yes', 'as a removal of the package does'],
  ],
  shared: yesSetting,
  own: {
    delete_data: Type.Boolean({
      description: 'also delete the keys, logins, replicas, sandboxes, images and volumes',
      default: false,
    }),
    disable: Type.Boolean({
      description: 'keep the units from starting at the next boot',
      default: true,
    }),
    ...hostDirectorySetting,
  },
  async run({ options, terminal }) {
    const host = new Host(options.dir, terminal.env)
    const { delete_data, disable } = options
    const hasJoined = existsSync(host.path('host.json'))
    // Only root's usual directory is certain to be Meseta's without that file.
    if (!hasJoined && !(isRoot() && host.isDefault)) throw notAHost(host)
    const volumes = listing(', with these volumes', volumesOf(host))
    const loss = delete_data ? `, and its keys and data are deleted${volumes}` : ''
    if (!options.yes) await confirm(`all nodes and tasks of this host end${loss}`, terminal)
    await teardown(host, terminal.note, { withNodes: true, disable })
    if (delete_data) wipe(host)
    const lines = [
      'Meseta no longer runs on this host.',
      ...(delete_data
        ? [`Its keys and data are deleted${volumes || '.'}`, listing('These stay', leftovers(host))]
        : [listing('Its data stays in', placesOf(host))]),
    ]
    terminal.out(`${lines.join('\n').trim()}\n`)
    if (hasJoined)
      terminal.note(
        'If its cluster goes on without it, run "meseta server rm" or "meseta agent gone" on a server.',
      )
  },
})

function placesOf(host: Host): string[] {
  const agent = agentDirectory(host)
  const places = agent === host.path('agent') ? [host.directory] : [host.directory, agent]
  return places.filter((path) => existsSync(path))
}

/** @throws CommandError USAGE */
async function confirm(consequence: string, { ask }: Terminal): Promise<void> {
  if (ask === undefined) return confirmed({ yes: false }, consequence)
  const answer = await ask(`If you go on, ${consequence}\nContinue? [y/N] `)
  if (!/^y(es)?$/i.test(answer.trim())) throw usage('not confirmed', 'Nothing was changed.')
}

const adopt = command({
  name: 'adopt',
  section: 'host_adopt',
  operands: '[paths...]',
  summary: 'Make this machine the host whose disk it has, after a move to other hardware.',
  about:
    'Starts the host, and tells the servers. If the former machine boots again, it refuses to act as the host. ' +
    'For nodes that you start by hand, give their work directories and logins; it then starts nothing.',
  examples: [
    ['meseta host adopt --yes', 'on the new hardware'],
    ['meseta host adopt --yes /srv/meseta/agent', 'for an agent that is started by hand'],
  ],
  shared: yesSetting,
  own: {
    any_machine: Type.Boolean({
      description: 'also accept every later machine, where the hardware changes at each boot',
      default: false,
    }),
    ...hostDirectorySetting,
    ...launchSettings,
  },
  async run({ options, operands, terminal, sources }) {
    const any_machine = options.any_machine || undefined
    const risk = 'two machines with the same data damage it: the former one must be off for good'
    if (operands.length > 0) {
      warnOfIgnored(
        { sources, terminal },
        ['--dir', '--start', '--foreground', '--timeout'],
        'with paths',
      )
      const paths = operands.map((path) => resolve(path))
      const missing = paths.find((path) => !existsSync(path))
      if (missing !== undefined) throw new CommandError('NOT_FOUND', `${missing} does not exist`)
      const ofHost = paths.find((path) => existsSync(resolve(path, 'host.json')))
      if (ofHost !== undefined) throw usage(`${ofHost} is a whole host`, 'Give it as --dir.')
      confirmed(options, risk)
      for (const path of paths) {
        bindToMachine(path, { any_machine })
        terminal.out(`${path} belongs to this machine now.\n`)
      }
      return
    }
    const host = new Host(options.dir, terminal.env)
    const { name } = joined(host)
    confirmed(options, risk)
    // Also where the hardware looks the same: the former machine must stop all the same.
    await stopDaemon(host)
    bindToMachine(host.directory, { any_machine, stage: 'arriving' })
    await launch(host, options, terminal, async () => {
      terminal.out(`This machine is the host ${name} now.\n`)
      const problem = host.server && (await addressProblem(host))
      if (problem) terminal.note(`Not finished: ${problem.cause}.\n${problem.next}`)
    })
  },
})

/** @throws CommandError NOT_FOUND */
function joined(host: Host): HostFile {
  repairFiles(host)
  const { file } = host
  if (file === undefined) throw damageOf(host) ?? notAHost(host)
  return file
}

function notAHost({ directory }: Host): CommandError {
  return new CommandError(
    'NOT_FOUND',
    `this machine is not a host of a cluster, according to ${directory}`,
    'Run the command as the user who ran "meseta join", and with the same --dir.',
  )
}

const lost = command({
  name: 'lost',
  section: 'host_lost',
  operands: '<names...>',
  summary: 'Mark the agents of lost hosts as gone, and revoke their logins.',
  about:
    'Run it on a server. It ends the logins of their agents and proxies, and lists the volumes that it gives up; without --yes, it only lists them. A lost host that reaches a server again ends its tasks, and keeps its data. ' +
    'If a new host has taken the name, the command means the old one.',
  examples: [['meseta host lost host3 host4 --yes', 'both are destroyed']],
  shared: yesSetting,
  own: hostDirectorySetting,
  async run({ options, operands, terminal }) {
    const host = new Host(options.dir, terminal.env)
    host.requireServer()
    const risk = 'these hosts can return only as new ones'
    await dismissLostHosts(host, namesIn(operands), terminal, (volumes) =>
      confirmed(options, risk + listing(', and the cluster gives up these volumes', volumes)),
    ).catch((error) => {
      // Without --yes, the exit code is that of a usage error, whatever else is wrong.
      if (codeOf(error) === 'USAGE' || options.yes) throw error
      const { message, advice } = error as CommandError
      terminal.note(`cannot list the volumes: ${[message, advice].filter(Boolean).join('\n')}`)
      confirmed(options, risk)
    })
  },
})

export const hostCommand = noun(
  'host',
  'Move this host to other hardware, take Meseta off it, or take hosts out of the cluster.',
  [adopt, leaveCommand, lost, teardownCommand],
)
