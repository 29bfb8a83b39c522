/** What the pages and the gateway agree on about a session (sessions.ts). */

/** Where the pages keep the key, in `localStorage`. */
export const sessionKeyItem = 'meseta-session-key'
export const sessionKeyHeader = 'meseta-session-key'
/** In every answer to a page that is signed in, even in a refusal. Percent-encoded. */
export const principalHeader = 'meseta-principal'
