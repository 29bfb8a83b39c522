/* An MPI job whose ranks work between two barriers. Arguments: NAME SECONDS. */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int argc, char **argv) {
  int rank;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Barrier(MPI_COMM_WORLD);
  double begin = now();
  sleep(atoi(argv[2]));
  double end = now();
  MPI_Barrier(MPI_COMM_WORLD);
  FILE *units = fopen("/var/tmp/units", "a");
  if (units == NULL) MPI_Abort(MPI_COMM_WORLD, 1);
  fprintf(units, "%s/%d %f %f\n", argv[1], rank, begin, end);
  fclose(units);
  return MPI_Finalize();
}
