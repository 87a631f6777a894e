"""The protocol logic without I/O: request ids, retries, leases and streams.

Clocks, timers and connections are accessed only through :class:`Platform`. Nothing blocks, and
outcomes are reported through callbacks. All of this code runs in one thread.
"""
