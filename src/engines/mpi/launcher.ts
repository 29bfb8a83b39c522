export { mpiLauncher } from '../../base/perl-programs.ts'
