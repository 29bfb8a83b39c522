/** The texts here are those of release 0.4.0. With a code or a field, any other text means the same. */

import { validateWorkCall } from '../../../protocol/work/index.ts'
import {
  causeOf,
  findReason,
  isSwitchedOff,
  isUnknownCall,
  isUnknownLogin,
  quorumFaultOf,
  refusalsOf,
  refusesLogins,
  warningsInText,
} from '../../../protocol/work/older-wording.ts'
import { assert, suite } from '../../support/suite.ts'

const test = suite('the wording of older nodes')

test('a reason is found by its code, and only without codes by its text', () => {
  const reason = 'was preempted once; fits nowhere: no agent has 9 cpus'
  assert.is(findReason({ reason }, 'FITS_NOWHERE'), 'fits nowhere: no agent has 9 cpus')
  assert.is(findReason({ reason }, 'TASKS_FAILED'), undefined)
  const reasons = [{ code: 'FITS_NOWHERE', message: 'is too large' }]
  assert.is(findReason({ reason: 'is too large', reasons }, 'FITS_NOWHERE'), 'is too large')
  assert.is(findReason({ reason: 'waits for db', reasons }, 'AWAITS_SERVICES'), undefined)
})

test('a failure names the part that ended, and whether it was unhealthy', () => {
  const reason =
    'the sidecar web-0-1a2b3c4d.proxy ended: Command was killed because it was unhealthy'
  for (const failure of [{ reason }, { reason: 'other', unhealthy: true, failed_part: 'proxy' }]) {
    const { unhealthy, failed_part } = causeOf(failure)
    assert.equal([unhealthy, failed_part], [true, 'proxy'])
  }
})

test('each line of a refusal that names a field is a refusal of that field', () => {
  const message = [
    'service.shop/store/web.sidecar.proxy.image_user: ann may not run tasks as root.',
    'job.clean.volumes: ann may not mount_host_paths /srv.',
    'An administrator can allow this.',
  ].join('\n')
  assert.equal(
    refusalsOf({ code: 'DENIED', message }).map(({ kind, name, field }) => [kind, name, field]),
    [
      ['service', 'shop/store/web', 'sidecar.proxy.image_user'],
      ['job', 'clean', 'volumes'],
    ],
  )
  assert.equal(refusalsOf({ code: 'DENIED', message, details: { refusals: [] } }), [])
})

test('the warning of a missing secret names it', () => {
  const warnings = ['is large', 'needs the secret shop/pw, which is not set in its role: run ...']
  const found = warningsInText({ kind: 'service', name: 'shop/db', warnings })
  assert.equal(
    found.map(({ code, secret }) => [code, secret]),
    [['SECRET_MISSING', 'shop/pw']],
  )
})

test('other refusals are known by their text, or by their details', () => {
  const cases = [
    [isUnknownCall, 'type: must be one of GET_JOBS', validateWorkCall({ type: 'X' }).error.details],
    [isUnknownLogin, 'the cluster does not know this login', { login: 'unknown' }],
    [refusesLogins, 'job.a needs a login, but', { refusals: [{ code: 'LOGIN_UNAVAILABLE' }] }],
  ]
  const code = 'INVALID_MESSAGE'
  for (const [isMeant, message, details] of cases) {
    assert.ok(isMeant({ code, message }), message)
    assert.ok(isMeant({ code, message: 'other', details }), message)
    assert.not.ok(isMeant({ code, message: 'other' }), message)
  }
})

test('a log says whether it lacks a quorum or would lose it', () => {
  const faultOf = (message: string, details?: object) =>
    quorumFaultOf({ code: 'CONFLICT', message, details })
  const fault = { quorum: 'at_risk', reason: 'it takes 2' }
  assert.equal(faultOf('a cannot be removed: the log would lose its quorum: it takes 2'), fault)
  assert.equal(faultOf('other', fault), fault)
  assert.is(faultOf('the log has no quorum: it takes 2').quorum, 'absent')
  assert.is(faultOf('it is the last member'), undefined)
})

test('a feature may be only switched off', () => {
  assert.ok(isSwitchedOff({ missing: 'start it with --names' }))
  assert.ok(isSwitchedOff({ missing: 'other', switched_off: true }))
  assert.not.ok(isSwitchedOff({ missing: 'it does not run as root' }))
})

test.run()
