/** What tests load into processes that are killed while they change an authority. */
export { Authority } from '../../src/security/broker/authority.ts'
