/** Values that an encoding easily changes. No bigint is among them, because XState 5.19 prints events as JSON. */
export const oddValues: ReadonlyArray<() => unknown> = [
  () => ({ ann: undefined, bob: null, cy: 0 }),
  () => [0, -0, Number.NaN, Number.NEGATIVE_INFINITY, 2 ** 53 + 2],
  () => Object.assign(Array(4), { 1: undefined, 2: 'two' }),
  () => Object.assign(Object.create(null), { constructor: -0, inner: Object.create(null) }),
  () => Object.setPrototypeOf(JSON.parse('{"__proto__": {"a": 1}, "$meseta": "date"}'), null),
  () => ({ 'half \ud83d': 'half \ude00', '': '', 2: -0, 1: 0, toJSON: 1, constructor: 2 }),
  () => new Map<unknown, unknown>([[{ key: -0 }, new Set([undefined, new Date(0)])]]),
  () => Uint8Array.of(0, 255),
  () => Object.assign(new TypeError('busy', { cause: new Error('why') }), { status: 503, code: 0 }),
  () => new AggregateError([new SyntaxError('one'), 2], 'all failed'),
]
