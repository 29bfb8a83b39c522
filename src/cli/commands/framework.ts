import { loginKinds } from '../../../protocol/access/task-logins.ts'
import type { OfferGrant } from '../../../protocol/master/offer-grants.ts'
import {
  ExplainOffers,
  GetTasks,
  type OfferExplanation,
  Teardown,
} from '../../../protocol/operator/index.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { counted } from '../../base/counted.ts'
import { findAgent } from '../../cluster/agents.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import {
  findFramework,
  findRunningFramework,
  frameworkCandidates,
  frameworksOf,
  idOf,
  type ListedFramework,
  runningFrameworks,
} from '../../cluster/frameworks.ts'
import { resolveToEnd } from '../../cluster/ids.ts'
import { offerGrantsOf } from '../../cluster/offer-grants.ts'
import * as option from '../../settings/option.ts'
import { outputSettings, yesSetting } from '../../settings/shared-settings.ts'
import { roleSetting } from '../../submit/client.ts'
import { connectionVariables, runWithLogin } from '../../submit/framework-login.ts'
import { amountsOf, amountsText, number } from '../../terminal/amounts.ts'
import { droppedCallFacts } from '../../terminal/dropped-calls.ts'
import { failureFacts, lendingFacts } from '../../terminal/lending.ts'
import { type Listing, printFacts, renderJson, renderListing } from '../../terminal/listing.ts'
import { grantFacts } from '../../terminal/offer-grants.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { age, timeMs, timestamp } from '../../terminal/times.ts'
import { clusterCommand, viewCommand } from '../options/cluster-command.ts'
import { noun } from '../options/command.ts'

const run = clusterCommand({
  name: 'run',
  operands: '<name> <command...>',
  passThrough: 'name',
  summary: "Run your framework on this machine, with a login in your team's role.",
  about:
    'The program gets the same login and variables as a service with login = "framework". The login ends 30 seconds after the program. With the same name and options, you get the same framework id again, and take over its tasks.',
  examples: [
    ['meseta framework run hello -- npx tsx hello-framework.mts', 'launches tasks'],
    ['meseta framework run db --login reservations -- ./db-framework', 'also makes volumes'],
  ],
  shared: roleSetting,
  own: {
    user: option.text("user of its tasks (default: your team's, else the scheduler's)", 'USER'),
    login: option.list(
      'what else the login is for: reservations (and volumes), actors or jobs',
      'KIND',
    ),
  },
  async run({ client, options, operands: [name = '', ...rest], terminal }) {
    const words = rest[0] === '--' ? rest.slice(1) : rest
    if (words.length === 0) throw usage('the command is missing after --')
    const given = options.login.flatMap((each) => each.toLowerCase().split(/ *, */))
    const unknown = given.find((each) => !loginKinds.some((kind) => kind === each))
    if (unknown !== undefined)
      throw usage(`--login: '${unknown}' must be one of ${loginKinds.join(', ')}`)
    const login = loginKinds.filter((kind) => given.includes(kind))
    const framework = { login, ...(options.user !== '' && { user: options.user }) }
    const env = { ...terminal.env, ...connectionVariables(options, terminal.env) }
    return runWithLogin(client, name, framework, words, env)
  },
})

const ls = viewCommand({
  name: 'ls',
  summary: 'List the frameworks.',
  examples: [
    ['meseta framework ls', 'registered frameworks'],
    ['meseta framework ls --all', 'including ended ones'],
  ],
  own: {
    all: option.flag('include ended frameworks', { short: 'a' }),
  },
  async render({ client, options, terminal }) {
    const rows = await frameworksOf(client)
    const shown = rows.filter(({ completed }) => options.all || !completed)
    return renderListing(listing(terminal), shown, options.output, terminal)
  },
})

const info = clusterCommand({
  name: 'info',
  operands: '<id>',
  summary: 'Show one framework and its tasks.',
  about:
    'If the master has dropped calls of the framework, or ignored parts of them, it also says why.',
  examples: [['meseta framework info 3f', 'the framework whose id begins with 3f']],
  shared: outputSettings,
  async run({ client, options, operands, terminal }) {
    const row = await findFramework(client, operands[0]!)
    const { framework } = row
    if (options.output === 'json') return terminal.out(renderJson(framework))
    if (options.output === 'name') return terminal.out(`${idOf(row)}\n`)
    const { framework_info } = framework
    const { get_tasks } = await client.master(GetTasks, { brief: true })
    const tasks = [...get_tasks.tasks, ...get_tasks.unreachable_tasks].filter(
      ({ framework_id }) => framework_id.value === idOf(row),
    )
    printFacts(terminal, [
      ['id', idOf(row)],
      ['name', framework_info.name],
      ['state', stateOf(row)],
      ['user', framework_info.user],
      ['roles', rolesOf(row)],
      ['failover', `${framework_info.failover_timeout ?? 0} s`],
      ['registered', timestamp(timeMs(framework.registered_time))],
      ['used', amountsText(framework.allocated_resources)],
      ['offered', amountsText(framework.offered_resources)],
      ...grantFacts(await grantsOf(client, idOf(row))),
      ...lendingFacts(framework),
      ...failureFacts(framework),
      ...droppedCallFacts(framework),
      ['tasks', tasks.map(({ task_id, state }) => `${task_id.value} ${state}`).join('\n') || '-'],
    ])
  },
})

const why = clusterCommand({
  name: 'why',
  operands: '<id>',
  summary: 'Explain why agents are or are not offered to a framework.',
  about:
    'Shows for each agent and each role of the framework, as of the last allocation cycle, what prevents an offer: a filter and its remaining time, a quota, suppression, another framework that came first, and so on. It also shows its grants of exclusive offers, which of its offers others have taken, which of its operations without an id have failed, and which of its calls the master has dropped.',
  examples: [
    ['meseta framework why 3f', 'all agents'],
    ['meseta framework why 3f --agent host7', 'one agent'],
    ['meseta framework why 3f -o json', 'as JSON'],
  ],
  shared: outputSettings,
  own: {
    agent: option.text('only this agent: host name, id, or a prefix of the id', 'AGENT'),
  },
  async run({ client, options, operands, terminal }) {
    const row = await findRunningFramework(client, operands[0]!)
    const id = idOf(row)
    const agent = options.agent === '' ? undefined : await findAgent(client, options.agent)
    const agent_id = agent?.agent_info.id
    const { explain_offers } = await client
      .master(ExplainOffers, {
        explain_offers: { framework_id: { value: id }, ...(agent_id && { agent_id }) },
      })
      .catch(explainDenial)
    const { explanations } = explain_offers
    terminal.out(renderListing(whyListing(terminal), explanations, options.output, terminal))
    const forPeople = options.output === 'table' || options.output === 'wide'
    if (forPeople && explanations.length > 0) {
      terminal.out(terminal.color.dim(`${summaryOf(explanations)}\n`))
    }
    const facts = [
      ...grantFacts(await grantsOf(client, id)),
      ...lendingFacts(row.framework, agent_id?.value),
      ...failureFacts(row.framework),
      ...droppedCallFacts(row.framework),
    ]
    if (forPeople && facts.length > 0) {
      terminal.out('\n')
      printFacts(terminal, facts)
    }
  },
})

/** The scheduler of services has the roles of all teams, so no member may ask about it. */
function explainDenial(error: unknown): never {
  if (!(error instanceof CommandError && error.code === 'DENIED')) throw error
  const advice =
    'This needs all roles of the framework. For your own services and jobs, type "meseta queue".'
  throw new CommandError(error.code, error.message, advice, { details: error.details })
}

const teardown = clusterCommand({
  name: 'teardown',
  operands: '<id>',
  summary: 'Remove a framework and kill its tasks.',
  about: 'On a terminal, it asks before it acts on a prefix of the id, unless you give --yes.',
  examples: [
    ['meseta framework teardown shop', 'by name'],
    ['meseta framework teardown 3f', 'by a prefix of its id'],
  ],
  shared: yesSetting,
  async run({ client, options, operands: [given = ''], terminal }) {
    const candidates = runningFrameworks(given, await frameworkCandidates(client))
    const { row } = await resolveToEnd('framework', given, candidates, {
      yes: options.yes,
      terminal,
      describe: ({ row }) =>
        `called ${row.framework.framework_info.name}: its tasks would be killed`,
    })
    await client.master(Teardown, { teardown: { framework_id: { value: idOf(row) } } })
    terminal.out(`removed the framework ${idOf(row)}\n`)
  },
})

export const frameworkCommand = noun(
  'framework',
  'Manage frameworks, the programs that run tasks on offers.',
  [run, ls, info, why, teardown],
)

function stateOf({
  framework: { active, connected, recovered },
  completed,
}: ListedFramework): string {
  if (completed) return 'completed'
  if (!connected) return recovered ? 'recovered' : 'disconnected'
  return active ? 'active' : 'inactive'
}

function rolesOf({ framework: { framework_info } }: ListedFramework): string {
  return framework_info.roles?.join(',') ?? framework_info.role ?? '*'
}

function listing({ color }: Terminal): Listing<ListedFramework> {
  const used = (name: string) => (row: ListedFramework) =>
    number(amountsOf(row.framework.allocated_resources).get(name) ?? 0)
  return {
    empty: 'No framework is running. To list ended ones: meseta framework ls --all',
    name: idOf,
    document: ({ framework }) => framework,
    columns: [
      { title: 'ID', value: idOf },
      { title: 'NAME', value: ({ framework }) => framework.framework_info.name },
      {
        title: 'STATE',
        value: stateOf,
        paint: (text) => (text === 'active' ? color.green(text) : color.dim(text)),
      },
      { title: 'ROLES', value: rolesOf },
      { title: 'CPUS', value: used('cpus'), right: true },
      { title: 'MEM', value: used('mem'), right: true },
      {
        title: 'AGE',
        value: ({ framework }) => age(timeMs(framework.registered_time)),
        right: true,
      },
      { title: 'USER', value: ({ framework }) => framework.framework_info.user, wide: true },
      {
        title: 'OFFERED',
        value: ({ framework }) => amountsText(framework.offered_resources),
        wide: true,
      },
    ],
  }
}

async function grantsOf(client: ClusterClient, id: string): Promise<OfferGrant[]> {
  return (await offerGrantsOf(client)).filter(({ applies_to }) =>
    applies_to.some(({ framework_id }) => framework_id.value === id),
  )
}

function whyListing({ color }: Terminal): Listing<OfferExplanation> {
  return {
    empty: 'The framework has no roles, or there are no agents.',
    name: ({ agent_id }) => agent_id.value,
    columns: [
      { title: 'AGENT', value: ({ hostname, agent_id }) => hostname || agent_id.value },
      { title: 'ID', value: ({ agent_id }) => agent_id.value, wide: true },
      { title: 'ROLE', value: ({ role }) => role },
      {
        title: 'REASON',
        value: ({ reason }) => reason,
        paint: (text) => (text === 'HELD' || text === 'OFFERABLE' ? color.green(text) : text),
      },
      {
        title: 'ENDS IN',
        value: ({ until }) =>
          until === undefined ? '-' : age(Date.now(), Math.ceil(timeMs(until) ?? 0)),
        right: true,
      },
      { title: 'WHY', value: ({ message }) => message },
      {
        title: 'OFFERS',
        value: ({ offer_ids }) => offer_ids?.map(({ value }) => value).join(',') ?? '-',
        wide: true,
      },
    ],
  }
}

/** `12 agents: 10 REFUSED, 2 HELD`, the most frequent first. */
function summaryOf(explanations: readonly OfferExplanation[]): string {
  const agents = new Set(explanations.map(({ agent_id }) => agent_id.value)).size
  const parts = [...Map.groupBy(explanations, ({ reason }) => reason)]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([reason, all]) => `${all.length} ${reason}`)
  return `${counted(agents, 'agent')}: ${parts.join(', ')}`
}
