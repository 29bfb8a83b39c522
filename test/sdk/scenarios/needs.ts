import { isDeepStrictEqual } from 'node:util'
import { TaskInfo } from '../../../protocol/v1/task.ts'
import { parseAttributes } from '../../../src/resources/index.ts'
import { assert } from '../../support/suite.ts'
import { until } from '../../support/wait.ts'
import type { Fields } from '../program.ts'
import { plainCluster, Topic } from '../scenario.ts'

export const topic = new Topic('Offers and needs')

const small = { cpus: 0.1, mem: 1 }

function scalar(name: string, value: number, more: object = {}): object {
  return { name, type: 'SCALAR', scalar: { value }, ...more }
}

function ports(begin: number, end: number, more: object = {}): object {
  return { name: 'ports', type: 'RANGES', ranges: { range: [{ begin, end }] }, ...more }
}

function offerOf(resources: object[], more: object = {}): object {
  return { id: { value: 'o1' }, agent_id: { value: 'a1' }, hostname: 'db-1', resources, ...more }
}

const plenty = [scalar('cpus', 9), scalar('mem', 99)]
const parsed = parseAttributes(
  'rack:r7;serial:12345678;version:1.10;level:0;slots:[1-5];site:Köln;rack:r8;code:٣',
)
const described = offerOf(plenty, { attributes: parsed.ok && parsed.value })

function messageOf(attempt: Promise<unknown>): Promise<string> {
  return attempt.then(
    () => 'no error',
    ({ message }) => message,
  )
}

topic.scenario(
  'an agent has attributes',
  'numbers are numbers, and ranges are texts such as `[1-5]`. Of two with one name, the first counts',
  async (sdk) => {
    assert.equal(await sdk.program().do('needs.attributes', { offer: described }), {
      ...{ rack: 'r7', serial: 12345678, version: 1.1, level: 0 },
      ...{ slots: '[1-5]', site: 'Köln', code: '٣' },
    })
  },
)

topic.scenario(
  'a need chooses agents',
  "a pattern in RE2's syntax must match the whole value. A number matches as a number or as its text",
  async (sdk) => {
    const program = sdk.program()
    const lacks = (choice: object) =>
      program.do<string[]>('needs.lacks', { offer: described, need: { ...small, ...choice } })
    const matching = {
      host: ['db-.*', '[[:alpha:]]+-\\d', '\\Qdb-1\\E', '(?i)DB-1', '(?<kind>db)-1\\z'],
      rack: ['r7', 'r6|r7', 'r[^\\s8]', '\\x{72}7', 'r{1,2}7'],
      serial: [12345678, '12345678', '123\\d+'],
      version: [1.1, '1.10', '1\\.10', '1\\..*'],
      level: [0, '0'],
      slots: ['\\[1-5\\]'],
      site: ['K.ln', 'K\\Wln', '\\p{Lu}öln'],
    }
    const others = {
      host: ['db', 'db-1{,2}'],
      rack: ['r8', 'R7', '7'],
      serial: [12345679, '1.23457e+07'],
      site: ['\\w+'],
      code: ['\\d'],
      absent: ['.*'],
    }
    for (const table of [matching, others])
      for (const [name, patterns] of Object.entries(table))
        for (const pattern of patterns) {
          const verdicts = [
            await lacks({ on: { [name]: pattern } }),
            await lacks({ notOn: { [name]: [pattern] } }),
          ]
          const expected = [[], [`attribute ${name}`]]
          assert.equal(
            verdicts,
            table === matching ? expected : expected.toReversed(),
            `${pattern}`,
          )
        }
    assert.equal(await lacks({ notOn: { rack: 'r7' } }), ['attribute rack'])
    assert.equal(
      [await lacks({ agentId: 'a1' }), await lacks({ agentId: 'a2' })],
      [[], ['agent a2']],
    )
  },
)

topic.scenario(
  'a need is wrong',
  'it is refused at once, in the same words: with a `TypeError` in JavaScript, and a `ValueError` in Python',
  async (sdk) => {
    const program = sdk.program()
    const rows: Array<[object, string]> = [
      [{ mem: '1GB' }, "the mem of a need must be a number of MB from 0 up, not '1GB'"],
      [{ cpus: -1 }, 'the cpus of a need must be a number from 0 up, not -1'],
      [{ cpus: true }, 'the cpus of a need must be a number'],
      [{ disk: null }, 'the disk of a need must be a number of MB'],
      [{ gpus: 0.5 }, 'the gpus of a need must be a whole number from 0 up, not 0.5'],
      [{ ports: [80] }, 'the ports of a need must be a whole number'],
      [{ cpus: 0.0004, mem: 0 }, 'a need must ask for at least 0.001 of a resource'],
      [{ on: 'rack:r7' }, "must map attributes to patterns, not 'rack:r7'"],
      [{ on: { ssd: true } }, 'the pattern for ssd must be a text or a number'],
      [{ on: { rack: ['r1', 'r2'] } }, 'the pattern for rack must be a text or a number'],
      ...['*', '(r', '(?!r7).*', '(r)\\1', 'r++', 'r{1001}', 'r'.repeat(501)].map(
        (rack): [object, string] => [{ on: { rack } }, 'the pattern for rack is invalid: '],
      ),
    ]
    for (const [wrong, expected] of rows)
      assert.match(
        await messageOf(program.do('needs.request', { need: { ...small, ...wrong } })),
        expected,
        JSON.stringify(wrong),
      )
  },
)

topic.scenario(
  'a need has every field that both SDKs know',
  'the master gets the same request',
  async (sdk) => {
    const need = {
      ...{ cpus: 1, mem: 0, gpus: 2, ports: 1, revocable: true, volumes: [{ id: 'orders' }] },
      ...{ publish: [{ container: 80 }, { container: 81, host: 8081 }] },
      ...{ on: { version: 1.5 }, notOn: { host: ['db.*'] }, agentId: 'a1', role: 'shop' },
      ...{ together: true, roomPerAgent: 2, roomPriority: 3 },
      ...{ roomSelfOrdered: true, neverPreempts: true },
    }
    assert.equal(await sdk.program().do('needs.request', { need }), {
      resources: [
        ...[scalar('cpus', 1, { revocable: {} }), scalar('gpus', 2, { revocable: {} })],
        ...[scalar('ports', 2), ports(8081, 8081)],
        scalar('disk', 0, { disk: { persistence: { id: 'orders' } } }),
      ],
      attribute_constraints: [
        {
          selector: { attribute_name: 'version' },
          predicate: { text_matches: { regex: '1\\.5' } },
        },
        {
          selector: { pseudoattribute_type: 'HOSTNAME' },
          predicate: { text_not_matches: { regex: 'db.*' } },
        },
      ],
      agent_id: { value: 'a1' },
      role: 'shop',
      ...{
        together: true,
        max_per_agent: 2,
        priority: 3,
        self_ordered: true,
        never_preempts: true,
      },
    })
  },
)

topic.scenario(
  'tasks share an offer',
  'fractions add up exactly, and reservations go first. Only a task that asks gets volumes and revocable resources',
  async (sdk) => {
    const program = sdk.program()
    const reserved = { reservations: [{ type: 'STATIC', role: 'shop' }] }
    const lent = { revocable: {} }
    const allocation_info = { role: 'shop' }
    const volume = (mode: string, container_path: string) =>
      scalar('disk', 64, { disk: { persistence: { id: 'v' }, volume: { mode, container_path } } })
    const resources = [
      ...[scalar('cpus', 8, lent), scalar('cpus', 0.2), scalar('cpus', 0.1, reserved)],
      ...[volume('RW', 'data'), scalar('licences', 2)],
    ]
    const offer = offerOf(resources, { allocation_info })
    const needs = [
      { cpus: 0.2, mem: 0 },
      { cpus: 0.1, mem: 0, volumes: [{ id: 'v', path: 'in', readOnly: true }] },
      { cpus: 4, mem: 0, revocable: true },
    ]
    const names = ['cpus', 'disk', 'licences', 'absent']
    const { tasks, left } = await program.do('needs.place', { offer, needs, names })
    const expected = [
      [scalar('cpus', 0.1, reserved), scalar('cpus', 0.1)],
      [scalar('cpus', 0.1), volume('RO', 'in')],
      [scalar('cpus', 4, lent)],
    ]
    assert.equal(
      tasks.map(({ resources }: Fields) => resources),
      expected.map((task) => task.map((each) => ({ ...each, allocation_info }))),
    )
    assert.equal(left, [0, 0, 2, 0])
    assert.is(
      await messageOf(program.do('needs.place', { offer, needs: [...needs, needs[1]] })),
      'the need does not fit into the offer of db-1, which lacks cpus, volume v',
    )
  },
)

topic.scenario(
  'a task needs ports',
  "each port goes to one task. Those of `ports` are in `PORT0` and so on, and those of `publish` in its container's network",
  async (sdk) => {
    const program = sdk.program()
    const offer = offerOf([...plenty, ports(80, 84), ports(90, 90, { role: 'shop' })])
    const publish = [{ container: 8, host: 80, protocol: 'udp' }, { container: 9 }]
    const needs = [
      { ...small, ports: 1, publish },
      { ...small, ports: 2 },
    ]
    const options = { container: { type: 'MESOS', network_infos: [{ name: 'bridge' }] } }
    const { tasks, left } = await program.do('needs.place', {
      offer,
      needs,
      options,
      names: ['ports'],
    })
    const variables = tasks.map(({ command }: Fields) =>
      command.environment.variables.map(({ name, value }: Fields) => `${name}=${value}`),
    )
    assert.equal([variables, left], [[['PORT0=81'], ['PORT0=82', 'PORT1=83']], [1]])
    assert.equal(tasks[0].container.network_infos[0].port_mappings, [
      { host_port: 80, container_port: 8, protocol: 'udp' },
      { host_port: 90, container_port: 9 },
    ])
    const need = { ...small, ports: 7, publish: [{ container: 8, host: 99 }] }
    assert.equal(await program.do('needs.lacks', { offer, need }), ['port 99', 'ports'])
  },
)

topic.scenario(
  'you build a task with `task`',
  'a text runs in a shell, and a list without one. Any field of TaskInfo is an option, and an unknown option is a `TypeError`',
  async (sdk) => {
    const program = sdk.program()
    const place = (command: unknown, options: object) =>
      program.do('needs.place', { offer: offerOf(plenty), needs: [small], command, options })
    const options = { name: 'a/b', env: { A: '1' }, uris: '/srv/code.tgz', user: 'ann' }
    const [task] = (await place(['ls', '-l'], options)).tasks
    assert.match(task.task_id.value, /^a-b-[0-9a-f]{16}$/)
    assert.equal(task.command, {
      ...{ shell: false, value: 'ls', arguments: ['ls', '-l'], user: 'ann' },
      ...{
        environment: { variables: [{ name: 'A', value: '1' }] },
        uris: [{ value: '/srv/code.tgz' }],
      },
    })
    const own = ['name', 'task_id', 'command', 'executor']
    const fields = Object.keys((TaskInfo as Fields).properties).filter((key) => !own.includes(key))
    const [full] = (await place('ls', Object.fromEntries(fields.map((key) => [key, { key }]))))
      .tasks
    assert.equal(full.command, { value: 'ls' })
    for (const key of fields) assert.equal(full[key], { key })
    assert.match(await messageOf(place('ls', { image: 'debian' })), 'image is neither an option')
  },
)

topic.scenario(
  'a need has no count, or names one of several roles',
  'offers come for that role only. With whole offers, they are not cut to the size of the need',
  async (sdk) => {
    const info = { roles: ['front', 'back'] }
    const program = await sdk.framework(await plainCluster(), {
      javascript: {
        framework: { ...info, capabilities: [{ type: 'MULTI_ROLE' }] },
        suppressedRoles: info.roles,
      },
      python: { info, capabilities: ['MULTI_ROLE'] },
    })
    const need = { cpus: 0.1, mem: 32, role: 'back' }
    const offered = (args: object) => program.do('needs.offered', { need, ...args })
    const gets = async (args: object, expected: object) => {
      // Offers for the previous request may still be on their way.
      const isNew = async () => isDeepStrictEqual(await offered(args), expected)
      await until(isNew, { what: 'an offer for the new request', timeoutMs: 60_000 })
      assert.equal(await offered(args), expected)
    }
    await gets({ count: 1 }, { role: 'back', isCut: true })
    // While the other language holds the rest of the agent, a whole offer is as large as the cut one
    // that was just declined. A need of another size tells the two apart.
    const smaller = { ...need, mem: 24 }
    await gets({ need: smaller, count: 1, whole: true }, { role: 'back', isCut: false })
    await gets({ need: { ...smaller, role: 'front' } }, { role: 'front', isCut: false })
    assert.is(
      await messageOf(offered({ need: { ...need, role: 'side' } })),
      'the role of a need must be one of front, back, not side',
    )
  },
)
