/*
 * Preloaded into a process, this library impairs its synced writes. The target of the symbolic link named by MON_TOOLS_DISK_FAULT
 * selects the fault: "hung", "slow" or "failing". Without the link, the disk works.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Returns the first letter of the current fault, or 0. */
static char fault(void) {
  const char *link = getenv("MON_TOOLS_DISK_FAULT");
  char letter;
  return link != NULL && readlink(link, &letter, 1) == 1 ? letter : 0;
}

/* Waits for as long as the fault demands, and returns whether the call must fail. */
static int inject(void) {
  char letter;
  while ((letter = fault()) == 'h') usleep(100000);
  if (letter == 's') sleep(1);
  if (letter == 'f') errno = EIO;
  return letter == 'f';
}

int fsync(int fd) { return inject() ? -1 : syscall(SYS_fsync, fd); }

int fdatasync(int fd) { return inject() ? -1 : syscall(SYS_fdatasync, fd); }

ssize_t pwrite64(int fd, const void *data, size_t size, off64_t offset) {
  if ((fcntl(fd, F_GETFL) & O_DSYNC) && inject()) return -1;
  return syscall(SYS_pwrite64, fd, data, size, offset);
}
