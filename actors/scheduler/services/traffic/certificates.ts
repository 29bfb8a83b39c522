/** The secrets that routes name for TLS. Routes tell only public facts; proxies ask for the rest. */
import { type Failure, fail } from '../../../../protocol/errors.ts'
import { type RouteTls, splitRoute } from '../../../../protocol/network/routes.ts'
import { err, ok, type Result } from '../../../../protocol/result.ts'
import { GetCertificate, validateCertificateCall } from '../../../../protocol/work/certificates.ts'
import type { Reason } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import {
  type Certificate,
  certificateWarnings,
  describeCertificate,
  isValidFor,
  readCertificate,
} from '../../../../src/proxy/certificate.ts'
import { envelopeFor } from '../../../../src/security/secrets/envelope.ts'
import { type RouteDocument, type Routed, routesOf } from '../../../../src/workloads/traffic.ts'
import { because } from '../../core/reasons.ts'
import { type StoredSecret, secretValue } from '../../secrets/store.ts'
import type { Service } from '../service.ts'
import type { ServicesState } from '../state.ts'

/** Routes are computed at each change of a service. A new value is a new object. */
const readings = new WeakMap<StoredSecret, Result<Certificate>>()

/** Undefined while this scheduler cannot decrypt the secret. */
function certificateOf(
  state: ServicesState,
  service: string,
  secret: string,
): Result<Certificate> | undefined {
  const name = qualifyName(secret, roleOfName(service))
  const stored = state.secrets.stored.get(name)
  if (stored === undefined) return err(`is not set: run "meseta secret set ${name}"`)
  const value = readings.has(stored) ? undefined : secretValue(state.secrets, name)
  if (value !== undefined) readings.set(stored, readCertificate(value))
  return readings.get(stored)
}

export function tlsOf(
  state: ServicesState,
  service: string,
  { tls: secret, hosts }: RouteDocument,
): RouteTls | undefined {
  if (secret === undefined) return undefined
  const read = certificateOf(state, service, secret)
  return read === undefined ? { secret } : describeCertificate(secret, read, hosts)
}

/** For `plan` and `apply`. Each continues a sentence that begins with the service. */
export function tlsWarnings(state: ServicesState, service: string, document: Routed): Reason[] {
  const all = routesOf(document).flatMap((route) =>
    certificateWarnings(tlsOf(state, service, route), state.cx.now()),
  )
  return [...new Set(all)].map((warning) =>
    because('CERTIFICATE', `has a route with tls, but ${warning}`),
  )
}

/**
 * Checks a new value for the routes that use a secret. The error refuses a value that proxies cannot
 * load, or with which clients would lose a host that works now.
 * @returns warnings
 */
export function checkCertificate(
  state: ServicesState,
  services: Iterable<Service>,
  name: string,
  value: Uint8Array,
): Result<string[]> {
  const nowMs = state.cx.now()
  const warnings = new Set<string>()
  let read: Result<Certificate> | undefined
  for (const service of services) {
    for (const { tls, hosts } of routesOf(service.document)) {
      if (tls === undefined || qualifyName(tls, roleOfName(service.name)) !== name) continue
      read ??= readCertificate(value)
      const found = certificateWarnings(describeCertificate(tls, read, hosts), nowMs)
      const works = (each: Result<Certificate> | undefined, host: string | undefined) =>
        each?.ok === true && isValidFor(each.value, host, nowMs)
      const present = certificateOf(state, service.name, tls)
      const isWorse = (hosts.length === 0 ? [undefined] : hosts).some(
        (host) => works(present, host) && !works(read, host),
      )
      if (!read.ok || isWorse)
        return err(
          `${present?.ok ? 'The old certificate stays in use. ' : ''}A route of ${service.name} would not work with this value: ${found.join('; ')}.`,
        )
      for (const warning of found) warnings.add(warning)
    }
  }
  return ok([...warnings])
}

/**
 * Answers a proxy; undefined for any other call.
 * @param principal undefined only for proxies, nodes and admins
 */
export function answerCertificateCall(
  state: ServicesState,
  document: unknown,
  principal: string | undefined,
): Result<object, Failure> | undefined {
  const type = GetCertificate.name
  if ((document as { readonly type?: unknown } | null)?.type !== type) return undefined
  if (principal !== undefined)
    return fail('DENIED', { principal, action: 'read the key of a certificate' })
  const call = validateCertificateCall(document)
  if (!call.ok) return call
  const { sha256, public_key } = call.value.get_certificate
  const { service = '', tls } =
    [...state.routes.values()]
      .flatMap(splitRoute)
      .find((rule) => rule.tls?.certificate?.sha256 === sha256) ?? {}
  const read = tls && certificateOf(state, service, tls.secret)
  if (!read?.ok || read.value.sha256 !== sha256)
    return fail('NOT_FOUND', { kind: 'certificate', id: sha256 })
  const envelope = envelopeFor(public_key, Buffer.from(read.value.pem))
  return envelope === undefined
    ? fail('INVALID_MESSAGE', { problem: 'public_key is not a key for X25519' })
    : ok({ type, get_certificate: envelope })
}
