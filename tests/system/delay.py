"""Joins two network namespaces with a line that delays every packet, including those of TCP's handshake.

Usage: delay.py SECONDS DEVICE DEVICE

It creates both devices, which can then be moved. Unlike netem, that works on any kernel with TUN.
"""

import asyncio
import contextlib
import fcntl
import os
import struct
import sys

TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000
LARGEST_PACKET = 65_535


def create_device(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def deliver(target, packet):
    # A device that isn't up yet loses the packet.
    with contextlib.suppress(OSError):
        os.write(target, packet)


def forward(source, target, delay):
    packet = os.read(source, LARGEST_PACKET)
    asyncio.get_running_loop().call_later(delay, deliver, target, packet)


async def main():
    delay = float(sys.argv[1])
    near = create_device(sys.argv[2])
    far = create_device(sys.argv[3])

    loop = asyncio.get_running_loop()
    loop.add_reader(near, forward, near, far, delay)
    loop.add_reader(far, forward, far, near, delay)
    await loop.create_future()


asyncio.run(main())
