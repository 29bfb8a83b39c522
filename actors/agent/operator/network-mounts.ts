/** The mounts of the agent's host that other hosts may have too. */
import { parseMountinfo } from '../../../src/base/mountinfo.ts'

const NETWORK_TYPES =
  /^(?:nfs4?|cifs|smb3|ceph|lustre|gpfs|beegfs|afs|ocfs2|gfs2|fuse\.(?:glusterfs|ceph-fuse|sshfs|juicefs|mfs|s3fs|gcsfuse|rclone))$/

/**
 * The mount points of network file systems. One with a local mount below it or on top of it is left out,
 * because a caller takes every path below such a point for shared.
 */
export function networkMountsIn(mountinfo: string): string[] {
  const mounts = parseMountinfo(mountinfo)
  return mounts.flatMap(({ type, point }, at) => {
    if (!NETWORK_TYPES.test(type)) return []
    const isCovered = mounts
      .slice(at + 1)
      .some((later) => !NETWORK_TYPES.test(later.type) && `${later.point}/`.startsWith(`${point}/`))
    return isCovered ? [] : point
  })
}
