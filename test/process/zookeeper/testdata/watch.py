"""Prints each version of a znode that kazoo's watch sees. Arguments: connect string, path."""
import sys

from kazoo.client import KazooClient

client = KazooClient(hosts=sys.argv[1])
client.start(timeout=60)


@client.DataWatch(sys.argv[2])
def show(data, stat, event):
    print(event.type if event else "FIRST", data.decode(), flush=True)


sys.stdin.read()
client.stop()
