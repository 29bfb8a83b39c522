/** What the path of a test file says about it. Paths are relative to the folder of tests. */
export const isLong = (file: string): boolean => file.endsWith('-long.test.ts')
export const isEngine = (file: string): boolean => file.startsWith('engines/')
export const isIntegration = (file: string): boolean => file.startsWith('integration/')
