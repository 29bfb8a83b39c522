/** Where the pages keep the key of their session, and how they send it (sessions.ts). */

/** In `localStorage`. */
export const sessionKeyItem = 'meseta-session-key'
export const sessionKeyHeader = 'meseta-session-key'
