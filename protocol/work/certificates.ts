/**
 * The call with which proxies get the certificates of routes from the scheduler, on `workRoutes` or
 * `workCall`. It is not one of the operators' calls (work.ts), so no gateway passes it on.
 */
import Type from 'typebox'
import { answered } from '../schemas/calls.ts'
import { validator } from '../schemas/family.ts'
import { Bytes } from '../schemas/schema.ts'

export const GetCertificate = answered(
  'GET_CERTIFICATE',
  'The chain and key of a certificate that a route names, encrypted for the proxy that asks.',
  { get_certificate: Type.Object({ sha256: Type.String(), public_key: Bytes }) },
  { get_certificate: Type.Object({ public_key: Bytes, data: Bytes }) },
)

export const validateCertificateCall = validator([GetCertificate], { noun: 'call' })
