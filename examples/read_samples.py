#!/usr/bin/env python3
"""Prints a host's recent samples from a Redis with mon's plain layout. Needs only the standard library.

    python3 examples/read_samples.py web-1 --minutes 5 --url redis://127.0.0.1:6379/0

In a Redis Cluster, give the URL of the node that has the host's keys; any other node names it in a MOVED error.
Keys without hash tags are on all nodes, so they need a client that follows redirections.
"""
import argparse
import json
import os
import socket
import sys
import time
from urllib.parse import urlsplit


class Redis:
    """The smallest Redis client. `execute_command` of redis-py does the same."""

    def __init__(self, url):
        url = urlsplit(url)
        self.stream = socket.create_connection((url.hostname, url.port or 6379), timeout=10).makefile("rwb")
        if "REDISCLI_AUTH" in os.environ:
            self.call("AUTH", url.username or "default", os.environ["REDISCLI_AUTH"])
        if url.path.strip("/0"):
            self.call("SELECT", url.path.strip("/"))

    def call(self, *command):
        parts = [str(part).encode() for part in command]
        self.stream.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts))
        self.stream.flush()
        return self.reply()

    def reply(self):
        line = self.stream.readline().decode().rstrip()
        if line.startswith("*"):
            return [self.reply() for _ in range(int(line[1:]))]
        if line.startswith("$"):
            return self.stream.read(int(line[1:]) + 2)[:-2].decode()
        if line.startswith("+"):
            return line[1:]
        raise OSError(line[1:] or "the connection was closed")


def samples(redis, prefix, host, start_ms):
    """Yields the timestamp and the sample, the oldest first."""
    for key in redis.call("ZRANGEBYSCORE", f"{prefix}:index:metrics:{host}", start_ms, "+inf"):
        # The hash has the field `data`, and one more for each other report with the same timestamp.
        for report in redis.call("HGETALL", key)[1::2]:
            for sample in json.loads(report):
                yield int(key.rsplit(":", 1)[1]), sample


def main():
    parser = argparse.ArgumentParser(description="Prints a host's recent samples. The password is in REDISCLI_AUTH.")
    parser.add_argument("host")
    parser.add_argument("--minutes", type=float, default=5)
    parser.add_argument("--url", default="redis://127.0.0.1:6379/0")
    parser.add_argument("--prefix", default="monitor")
    parser.add_argument("--no-hash-tags", action="store_true", help="for a store with store.redis.hashTags false")
    args = parser.parse_args()
    if not args.url.startswith("redis://"):
        parser.error(f"expected --url to begin with redis://, got {args.url}")
    start_ms = int((time.time() - 60 * args.minutes) * 1000)
    host = args.host if args.no_hash_tags else f"{{{args.host}}}"
    try:
        for timestamp, sample in samples(Redis(args.url), args.prefix, host, start_ms):
            labels = ",".join(f"{name}={json.dumps(value)}" for name, value in sample["labels"].items())
            print(timestamp, sample["name"] + (f"{{{labels}}}" if labels else ""), sample["value"])
    except OSError as error:
        sys.exit(f"{args.url}: {error}")


if __name__ == "__main__":
    main()
