"""A group member that runs kcat's balanced consumer and translates its output into events.

kcat_member.py HOST:PORT GROUP TOPIC range

kcat auto-commits every five seconds without reporting it. On SIGTERM it drops the record that it has just
received but still commits it, so stop it only while it is idle. Its stdout and stderr share one pipe, so
that records and assignments stay in order.
"""

import re
import signal
import subprocess
import sys

from member_lines import on_leave_command, emit, emit_partitions

RECORD = re.compile(rb"^(\d+) (\d+) (\d+)$")
REBALANCED = re.compile(rb"^% Group \S+ rebalanced .*: (assigned|revoked): (.*)$")
PARTITION = re.compile(rb"\[(\d+)\]")

bootstrap, group, topic, mode = sys.argv[1:]
settings = {
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 500,
    "partition.assignment.strategy": mode,
    "auto.offset.reset": "earliest",
    "reconnect.backoff.max.ms": 500,
    "socket.timeout.ms": 10_000,
    "log_level": 0,  # Log output from librdkafka's threads would interleave with lines.
}
kcat = subprocess.Popen(
    ["kcat", "-b", bootstrap, "-G", group, "-u", "-E", "-f", "%p %o %s\n"]
    + [word for name, value in settings.items() for word in ("-X", f"{name}={value}")]
    + [topic],
    stdin=subprocess.DEVNULL,
    stdout=subprocess.PIPE,
    stderr=subprocess.STDOUT,
)
emit("started", kcat.pid)
sys.stdout.flush()
on_leave_command(lambda: kcat.send_signal(signal.SIGTERM))
for raw in kcat.stdout:
    line = raw.rstrip(b"\n")
    record = RECORD.match(line)
    rebalanced = REBALANCED.match(line)
    if record:
        emit("record", b" ".join(record.groups()).decode())
        sys.stdout.flush()
    elif rebalanced:
        event, partitions = rebalanced.groups()
        emit_partitions(event.decode(), [int(each) for each in PARTITION.findall(partitions)])
    elif not line.startswith(b"% Reached end"):
        emit("failed", line.decode(errors="replace"))
code = kcat.wait()
if code == 0:
    emit("left")
sys.exit(0 if code == 0 else 1)
