/** An error for the user, for which a retry would not help. */
export class FetchError extends Error {}
