/*
 * A FUSE file system with one file, "disk", that passes everything through to a backing file. Its
 * fsync only sleeps, so a loop device on it is a disk with a slow cache flush.
 *
 * Arguments: backing file, microseconds per flush, mount point.
 */
#define FUSE_USE_VERSION 31
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int backing;
static long flush_us;

static int get_attributes(const char *path, struct stat *status, struct fuse_file_info *file) {
  if (strcmp(path, "/disk") == 0) return fstat(backing, status) == 0 ? 0 : -errno;
  if (strcmp(path, "/") != 0) return -ENOENT;
  *status = (struct stat){.st_mode = S_IFDIR | 0700, .st_nlink = 2};
  return 0;
}

/* The file system on the loop device has a page cache already. */
static int open_file(const char *path, struct fuse_file_info *file) {
  file->direct_io = 1;
  return 0;
}

static int read_file(const char *path, char *bytes, size_t size, off_t at, struct fuse_file_info *file) {
  const ssize_t count = pread(backing, bytes, size, at);
  return count < 0 ? -errno : count;
}

static int write_file(const char *path, const char *bytes, size_t size, off_t at, struct fuse_file_info *file) {
  const ssize_t count = pwrite(backing, bytes, size, at);
  return count < 0 ? -errno : count;
}

static int flush_cache(const char *path, int is_data_only, struct fuse_file_info *file) {
  return usleep(flush_us) == 0 ? 0 : -errno;
}

int main(int argc, char **argv) {
  if (argc != 4 || (backing = open(argv[1], O_RDWR)) < 0) {
    fprintf(stderr, "usage: slow_flush BACKING_FILE MICROSECONDS MOUNT_POINT\n");
    return 1;
  }
  flush_us = atol(argv[2]);
  const struct fuse_operations operations = {
    .getattr = get_attributes, .open = open_file, .read = read_file, .write = write_file, .fsync = flush_cache,
  };
  char *arguments[] = {argv[0], "-f", argv[3]};
  return fuse_main(3, arguments, &operations, NULL);
}
