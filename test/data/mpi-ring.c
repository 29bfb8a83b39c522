/*
 * Each rank sends its number to the next, and prints what it received and where it runs. With an
 * argument, it then waits for a signal.
 */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int count, char **arguments) {
  int rank, size, received;
  char host[256];
  // These directories must be on its own host.
  if (chdir(getenv("TMPDIR")) || chdir(getenv("MESOS_SANDBOX"))) return 1;
  MPI_Init(&count, &arguments);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  MPI_Sendrecv(&rank, 1, MPI_INT, (rank + 1) % size, 0, &received, 1, MPI_INT,
               (rank + size - 1) % size, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
  gethostname(host, sizeof host);
  printf("%d of %d got %d on %s\n", rank, size, received, host);
  fflush(stdout);
  if (count > 1) pause();
  MPI_Finalize();
  return 0;
}
