"""Delays Ethernet frames, for kernels without netem. Usage: delay_relay.py DEVICE MILLISECONDS

Creates a TAP device, and writes each frame back to it after the delay. Exits when its input closes.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF = 0x400454CA
IFF_TAP = 0x0002
IFF_NO_PI = 0x1000
FRAME_BYTES_MAX = 65_536
QUEUED_FRAMES_MAX = 10_000


def relay(device, delay_seconds):
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TAP | IFF_NO_PI))
    print("ready", flush=True)
    queue = deque(maxlen=QUEUED_FRAMES_MAX)
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        readable, _, _ = select.select([tap, sys.stdin], [], [], timeout)
        if sys.stdin in readable:
            return
        if tap in readable:
            queue.append((time.monotonic() + delay_seconds, os.read(tap, FRAME_BYTES_MAX)))
        while queue and queue[0][0] <= time.monotonic():
            os.write(tap, queue.popleft()[1])


relay(sys.argv[1], float(sys.argv[2]) / 1000)
