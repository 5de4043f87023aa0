"""The input and output of the Python group members, as described in events.ts."""

import sys
import threading
import time

# Commit after this many records or this much time, whichever comes first.
COMMIT_RECORDS = 200
COMMIT_SECONDS = 0.25

# Output is flushed after this many records.
FLUSH_RECORDS = 50


def emit(event, data=""):
    sys.stdout.write(f"{time.time_ns() // 1000} {event} {data}\n")


def emit_partitions(event, partitions):
    if partitions:
        emit(event, ",".join(str(each) for each in sorted(partitions)))
        sys.stdout.flush()


def on_leave_command(leave):
    """Calls `leave` at the first line of standard input, or at EOF."""

    def wait_for_command():
        sys.stdin.readline()
        leave()

    threading.Thread(target=wait_for_command, daemon=True).start()


class Uncommitted:
    """Tracks the consumed but uncommitted position of each partition."""

    def __init__(self):
        self.offsets = {}
        self._records = 0
        self._committed_at = time.monotonic()

    def consumed(self, partition, offset, value):
        emit("record", f"{partition} {offset} {value.decode()}")
        self.offsets[partition] = offset + 1
        self._records += 1
        if self._records % FLUSH_RECORDS == 0:
            sys.stdout.flush()

    def is_due(self):
        late = time.monotonic() - self._committed_at >= COMMIT_SECONDS
        return self._records >= COMMIT_RECORDS or late

    def begin(self):
        """Flushes the output, so that records are reported before their commit. Returns the offsets."""
        sys.stdout.flush()
        self._committed_at = time.monotonic()
        return dict(self.offsets)

    def committed(self, offsets):
        emit("committed", ",".join(f"{each}:{offset}" for each, offset in sorted(offsets.items())))
        for each, offset in offsets.items():
            if self.offsets.get(each) == offset:
                del self.offsets[each]
        self._records = 0

    def failed(self, error):
        """Reports a failure. The offsets are retried with the next commit."""
        emit("failed", str(error).replace("\n", " "))

    def release(self, event, partitions):
        for each in partitions:
            self.offsets.pop(each, None)
        emit_partitions(event, partitions)
