/** Mesos' megabyte, in bytes. */
export const mebibyte = 2 ** 20
