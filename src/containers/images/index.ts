/** Images as directories of layers, with their default command. */
export { imageCapabilities } from './capabilities.ts'
export { type UnpackedImage, type UnpackJob, unpackCommand } from './job.ts'
export { knownFile, recall } from './known.ts'
export { pruneImages } from './prune.ts'
export { filesOf } from './room.ts'
export { seccompFilter } from './seccomp.ts'
export { imageSource } from './source.ts'
