/** Images as directories of layers, with their default command. */

export { findImageUser } from './accounts.ts'
export {
  cacheFile,
  findCachedImage,
  findImage,
  readByDigest,
  recordDigest,
  scopesOf,
} from './cache.ts'
export {
  allCapabilities,
  boundingCapabilities,
  hasAllCapabilities,
  imageCapabilities,
} from './capabilities.ts'
export { contentDigest, isContentDigest } from './digests.ts'
export { filesOf } from './eviction.ts'
export { type ImageRequest, type UnpackedImage, unpackCommand } from './job.ts'
export { loginSecretProblem } from './logins.ts'
export { isAdmitted } from './policy.ts'
export { pruneImages } from './prune.ts'
export {
  evictableBytes,
  makeRoom,
  renewRetention,
  retain,
  retentionFile,
  steps,
} from './retention.ts'
export { seccompFilter } from './seccomp.ts'
export { imageAdvice, imageSource, isArchiveName } from './source.ts'
