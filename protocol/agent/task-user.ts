/**
 * The user of services and jobs that have no image and name no user. Like the user of a team, no host
 * needs to know it. Its group has the same name and id.
 *
 * Debian and systemd give this id to nobody. It is below 65536, because an unprivileged container has no
 * higher ones.
 */
export const taskUser = { name: 'meseta-task', uid: 65_530 } as const
