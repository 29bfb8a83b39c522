import {
  attributesToV0,
  equalAttributes,
  formatAttributes,
  formatResource,
  formatValue,
  parseAttributes,
  parseResources,
  resources,
  resourcesToV0,
  resourceWarnings,
} from '../../../src/resources/index.ts'
import { assert, suite } from '../../support/suite.ts'
import {
  allocated,
  collect,
  dynamic,
  fixed,
  must,
  parse,
  ports,
  refused,
  reserved,
  scalar,
  sharedVolume,
  volume,
} from './support.ts'

const values = suite('values as text')

const value = (text: string) => must(parseAttributes(`a:${text}`))[0]!
const wrong = (text: string) => refused(parseAttributes(`a:${text}`), 'PARSE')

values('the first character and the form of a number decide the type', () => {
  const types: [string, string][] = [
    ['4.5', 'SCALAR'],
    ['1e3', 'SCALAR'],
    ['.5', 'SCALAR'],
    ['[1-3]', 'RANGES'],
    ['-1', 'TEXT'],
    ['inf', 'TEXT'],
    ['NaN', 'TEXT'],
    ['1e999', 'TEXT'],
    ['0x10', 'TEXT'],
    ['r7', 'TEXT'],
    ['1 0', 'TEXT'],
  ]
  for (const [text, type] of types) assert.is(value(text).type, type, text)
})

values('ranges are coalesced at once, and a number alone is a range of one', () => {
  assert.is(formatValue(value('[4-6, 1-3, 8-9]')), '[1-6, 8-9]')
  assert.is(formatValue(value('[8080,9090]')), '[8080-8080, 9090-9090]')
  assert.is(formatValue(value('[ 1 - 3 , 7, ]')), '[1-3, 7-7]')
  assert.equal(value('[]').ranges, { range: [] })
})

values('malformed values are refused', () => {
  const bad = ['', '  ', '[1-3', '1-3]', '{a', '(a', '][', '[1-2-3]', '[1-2][3-4]', '[a-b]']
  for (const text of [...bad, '[1.5-2]', '[1 2]', '1e-310']) wrong(text)
})

values('a bound beyond 2^53 - 1 is refused, not rounded', () => {
  assert.is(value('[0-9007199254740991]').ranges?.range?.[0]?.end, 2 ** 53 - 1)
  wrong('[0-9007199254740992]')
  wrong('[0-18446744073709551615]')
})

values.run()

const flags = suite('resources as text')

flags('the simple grammar gives names, roles and values', () => {
  const list = must(
    parseResources('cpus:4; mem(eng): 8192 ;ports:[31000-32000,33000-33001];z:{a,b}'),
  )
  assert.equal(list, [
    scalar('cpus', 4),
    reserved(scalar('mem', 8192), fixed('eng')),
    ports([31000, 32000], [33000, 33001]),
    { name: 'z', type: 'SET', set: { item: ['a', 'b'] } },
  ])
})

flags('empty pieces between colons and semicolons do not count', () => {
  assert.equal(must(parseResources(';a::1;;')), must(parseResources('a:1')))
  assert.equal(must(parseResources('')), [])
})

flags('the default role reserves what names none; the star stays unreserved', () => {
  assert.equal(must(parseResources('cpus:1;mem(*):2;disk(ops):3', 'eng')), [
    reserved(scalar('cpus', 1), fixed('eng')),
    scalar('mem', 2),
    reserved(scalar('disk', 3), fixed('ops')),
  ])
})

flags('what is 0 stays in the list and leaves the collection', () => {
  const list = must(parseResources('cpus:0;mem:1'))
  assert.is(list.length, 2)
  assert.equal(resources(list), [scalar('mem', 1)])
})

flags('entries may stand on lines of their own', () => {
  const lines = 'cpus:4\r\nports:[1-2,\n7]\r\n'
  assert.equal(must(parseResources(lines)), must(parseResources('cpus:4;ports:[1-2,7-7]')))
})

flags('ports are ports, with brackets or without', () => {
  const texts = ['[8080,9090]', '8080,9090', ' [ 8080, 9090 ] ', '[8080-8080,9090]', '8080,9090,']
  for (const text of texts) {
    assert.equal(must(parseResources(`ports:${text}`)), [ports([8080, 8080], [9090, 9090])], text)
  }
  assert.equal(must(parseResources('ports:8080')), [ports([8080, 8080])])
  assert.equal(must(parseResources('ports:8080-8090')), [ports([8080, 8090])])
})

flags('bad items are refused with their rule, and named as they were written', () => {
  const bad: Array<[text: string, rule: string, entry: string]> = [
    ['cpus', 'PARSE', 'cpus'],
    ['a:b:c', 'PARSE', 'a:b:c'],
    ['cpus:4,mem:8', 'PARSE', 'cpus:4,mem:8'],
    ['cpus(eng:4', 'PARSE', 'cpus(eng:4'],
    ['cpus(eng)x:4', 'PARSE', 'cpus(eng)x:4'],
    ['cpus:-1', 'PARSE', 'cpus:-1'],
    ['mem:1; cpus:abc', 'PARSE', 'cpus:abc'],
    ['z:1 0', 'PARSE', 'z:1 0'],
    ['z:1;z(eng):{a}', 'PARSE', 'z(eng):{a}'],
    ['ports:[80 443]', 'PARSE', 'ports:[80 443]'],
    ['(eng):4', 'R1', '(eng):4'],
    ['ports:[5-3]', 'R4', 'ports:[5-3]'],
    ['z:{a,a}', 'R5', 'z:{a,a}'],
    ['cpus:0.0001', 'R3', 'cpus:0.0001'],
    ['cpus(a//b):1', 'R9', 'cpus(a//b):1'],
  ]
  for (const [text, rule, entry] of bad) refused(parseResources(text), rule, `'${entry}'`)
})

flags('digits may be grouped by spaces', () => {
  assert.equal(must(parseResources('mem:16 384;ports:[31 000-32 000]')), [
    scalar('mem', 16_384),
    ports([31_000, 32_000]),
  ])
})

flags('ports:0 means no ports', () => {
  assert.equal(must(parseResources('ports:0')), [ports()])
})

flags('the ranges of an attribute may continue on the next line', () => {
  assert.is(
    formatAttributes(must(parseAttributes('slots:[1-2,\n5-6]\nrack:a'))),
    'slots:[1-2, 5-6];rack:a',
  )
})

const warnings = (text: string) => resourceWarnings(must(parseResources(text)))

flags('a standard resource may have another type, with a warning', () => {
  assert.equal(warnings('gpus:{a,b};cpus:[1-4];ports:{8080};mem:1'), [
    'gpus has the type SET, but most frameworks expect SCALAR',
    'cpus has the type RANGES, but most frameworks expect SCALAR',
    'ports has the type SET, but most frameworks expect RANGES',
  ])
})

flags('another word for a standard resource is a custom resource, with a warning', () => {
  const meant: Record<string, string> = {
    cpu: 'cpus',
    CPUS: 'cpus',
    cores: 'cpus',
    memory: 'mem',
    mems: 'mem',
    Mem: 'mem',
    disks: 'disk',
    gpu: 'gpus',
    port: 'ports',
    prots: 'ports',
  }
  for (const [name, standard] of Object.entries(meant)) {
    for (const text of [`${name}:1`, JSON.stringify([scalar(name, 1)])]) {
      assert.equal(must(parseResources(text)), [scalar(name, 1)])
      assert.equal(warnings(text), [`${name} is a custom resource; did you mean ${standard}?`])
    }
  }
  assert.is(warnings('cpus:2;cpu:1').length, 1)
  for (const name of ['licenses', 'tokens', 'tpus', 'slots', 'bandwidth', 'disk2']) {
    assert.equal(warnings(`${name}:3`), [])
  }
  assert.equal(warnings('cpus:2;cores:1'), [], 'both are meant')
})

flags('a JSON array is taken in any format and upgraded', () => {
  const disk = { source: { type: 'PATH' as const, path: { root: '/d' } } }
  const text = JSON.stringify([
    scalar('cpus', 1),
    scalar('cpus', 2, { role: 'ops' }),
    reserved(scalar('disk', 5, { disk }), fixed('eng')),
  ])
  assert.equal(must(parseResources(` ${text}`, 'def')), [
    reserved(scalar('cpus', 1), fixed('def')),
    reserved(scalar('cpus', 2), fixed('ops')),
    reserved(scalar('disk', 5, { disk }), fixed('eng')),
  ])
})

flags('JSON of the wrong shape is refused with the place', () => {
  refused(parseResources('[{"name":"cpus"'), 'PARSE')
  refused(
    parseResources('[{"name":"cpus","type":"SCALAR","scalar":{"value":"4"}}]'),
    'PARSE',
    '0.scalar.value',
  )
  const huge =
    '[{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":1,"end":18446744073709551615}]}}]'
  refused(parseResources(huge), 'PARSE', '0.ranges.range.0.end')
})

flags(
  'a command line gives neither volumes nor revocable nor dynamically reserved resources',
  () => {
    const line = (resource: object) => parseResources(JSON.stringify([resource]))
    refused(line(volume('v1', 1, 'eng')), 'PARSE', '[0].disk.persistence')
    refused(line(scalar('cpus', 1, { revocable: {} })), 'PARSE', '[0].revocable')
    refused(line(reserved(scalar('cpus', 1), dynamic('eng'))), 'PARSE', '[0].reservations')
  },
)

flags('the rendering shows everything that identifies a resource', () => {
  assert.is(formatResource(scalar('cpus', 0.1 + 0.2)), 'cpus:0.3')
  assert.is(formatResource(scalar('cpus', 1, { revocable: {} })), 'cpus{REV}:1')
  assert.is(
    formatResource(allocated(sharedVolume('v1', 512, 'eng'), 'eng')),
    'disk(allocated: eng)(reservations: [(DYNAMIC,eng)])[v1:/data]<SHARED>:512',
  )
  const labels = { labels: [{ key: 'k', value: 'v' }, { key: 'x' }] }
  assert.is(
    formatResource(reserved(scalar('mem', 1), fixed('eng'), { ...dynamic('eng/a', 'p'), labels })),
    'mem(reservations: [(STATIC,eng),(DYNAMIC,eng/a,p,{k: v, x})]):1',
  )
  const disk = { source: { type: 'MOUNT' as const, mount: { root: '/mnt/a' } } }
  assert.is(formatResource(scalar('disk', 9, { disk })), 'disk[MOUNT:/mnt/a]:9')
})

flags(
  'v0 JSON has the usual names always, text for ranges, and a name for what is revocable',
  () => {
    const collection = collect(
      scalar('cpus', 1.5),
      reserved(scalar('cpus', 2), fixed('eng')),
      scalar('cpus', 4, { revocable: {} }),
      ports([31000, 31001]),
      { name: 'z', type: 'SET', set: { item: ['a', 'b'] } },
    )
    assert.equal(resourcesToV0(collection), {
      cpus: 3.5,
      gpus: 0,
      mem: 0,
      disk: 0,
      cpus_revocable: 4,
      ports: '[31000-31001]',
      z: '{a, b}',
    })
    assert.is(resourcesToV0(parse('mem:1')).mem, 1)
  },
)

flags.run()

const attributes = suite('attributes')

attributes('types follow the value, only the first colon counts, and text stays as it is', () => {
  const text = 'site:Bad Homburg; rack:r1,b ;url:http://x\nlevel:10;ports:[1-2]'
  assert.equal(must(parseAttributes(text)), [
    { name: 'site', type: 'TEXT', text: { value: 'Bad Homburg' } },
    { name: 'rack', type: 'TEXT', text: { value: 'r1,b' } },
    { name: 'url', type: 'TEXT', text: { value: 'http://x' } },
    { name: 'level', type: 'SCALAR', scalar: { value: 10 } },
    { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 1, end: 2 }] } },
  ])
})

attributes('an empty key or value and sets are refused', () => {
  for (const text of ['rack', 'rack:', ':r7', 'a:1;b', 'zones:{a,b}']) {
    refused(parseAttributes(text), 'PARSE')
  }
})

attributes('equality is mutual containment at the same length', () => {
  const list = (text: string) => must(parseAttributes(text))
  assert.ok(equalAttributes(list('a:1;b:2'), list('b:2;a:1.0001')))
  assert.ok(equalAttributes(list('a:1;a:1;b:2'), list('a:1;b:2;b:2')))
  assert.not(equalAttributes(list('a:1'), list('a:1;a:1')))
  assert.not(equalAttributes(list('a:1'), list('a:2')))
  assert.not(equalAttributes(list('a:x'), list('a:y')))
})

attributes('they are printed as given, and as one object in v0', () => {
  const list = must(parseAttributes('rack:r7;level:1.5;ports:[1000-1500]'))
  assert.is(formatAttributes(list), 'rack:r7;level:1.5;ports:[1000-1500]')
  assert.equal(attributesToV0(list), { rack: 'r7', level: 1.5, ports: '[1000-1500]' })
})

attributes.run()
