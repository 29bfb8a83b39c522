/**
 * Lets a privileged container create control groups of version 2, as Docker, k3s and systemd do. The kernel
 * gives controllers only to the children of a group without processes. The container can move its own
 * processes, but it cannot see the runtime, which starts in the same group. So a hook moves the runtime out.
 */

/** Sets `$group`. On a host with version 1, the patterns below match nothing. */
const findGroup = `group=
[ ! -e /sys/fs/cgroup/cgroup.controllers ] || group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)`

/**
 * Runs before the runtime. A container without limits of its own has only one group, so it moves one level
 * down and leaves that group to the runtime.
 */
export const enterInnerGroup = `${findGroup}
case $group in
  */meseta-limits/*/task) ;;
  */meseta/* | */meseta-limits/*) mkdir "$group/meseta-container" && echo 0 > "$group/meseta-container/cgroup.procs" ;;
esac`

/** Reads the container's state on its input. Other tasks do not need cpuset or io, so the agent leaves those off. */
const leaveGroup = `${findGroup}
first=$(sed -n 's/.*"pid": *\\([0-9]*\\).*/\\1/p')
case $group in
  */meseta-container) outside=$group/.. ;;
  */meseta-limits/*/task)
    outside=$group/../runtime
    mkdir "$outside"
    for parent in "$group/../../.." "$group/../.." "$group/.."; do
      for name in $(cat "$parent/cgroup.controllers"); do echo "+$name" > "$parent/cgroup.subtree_control"; done
    done ;;
  *) exit 0 ;;
esac
for pid in $(cat "$group/cgroup.procs"); do [ "$pid" = "$first" ] || echo "$pid" > "$outside/cgroup.procs"; done
exit 0`

type Hooks = Readonly<Record<string, readonly object[]>>

export function withNestingHook(hooks: Hooks = {}): Hooks {
  const args = ['sh', '-c', `exec 2> /dev/null\n${leaveGroup}`]
  const hook = { path: '/bin/sh', args, env: ['PATH=/usr/bin:/bin'] }
  return { ...hooks, createRuntime: [hook, ...(hooks.createRuntime ?? [])] }
}
