import type { RedisDeployment } from "../../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../../tools/harness/redis/redis-server.ts";
import type { Servers } from "../../src/servers/servers.ts";
import { slotOf } from "../../src/servers/slot.ts";
import { admin, serverAt, textOf } from "./servers.ts";

/** Migrates a slot from one primary to another step by step, as `redis-cli --cluster` does. */
export class Migration {
  readonly source: RedisServer;
  readonly target: RedisServer;
  readonly #slot: string;
  #targetId = "";
  readonly #primaries: readonly RedisServer[];

  constructor(
    slot: number,
    [source, target]: readonly [RedisServer, RedisServer],
    all: readonly RedisServer[],
  ) {
    this.#slot = String(slot);
    this.source = source;
    this.target = target;
    this.#primaries = all;
  }

  async begin(): Promise<void> {
    const sourceId = textOf(await admin(this.source, "CLUSTER", "MYID"));
    this.#targetId = textOf(await admin(this.target, "CLUSTER", "MYID"));
    await admin(this.target, "CLUSTER", "SETSLOT", this.#slot, "IMPORTING", sourceId);
    await admin(this.source, "CLUSTER", "SETSLOT", this.#slot, "MIGRATING", this.#targetId);
  }

  async move(key: string): Promise<void> {
    await admin(this.source, "MIGRATE", "127.0.0.1", String(this.target.port), key, "0", "5000");
  }

  /** Keys of the slot that the source still has, in order. */
  async left(): Promise<string[]> {
    const keys = await admin(this.source, "CLUSTER", "GETKEYSINSLOT", this.#slot, "1000");
    return (keys as Uint8Array[]).map(textOf).sort();
  }

  async finish(): Promise<void> {
    for (const key of await this.left()) await this.move(key);
    for (const server of [this.target, this.source, ...this.#primaries])
      await admin(server, "CLUSTER", "SETSLOT", this.#slot, "NODE", this.#targetId);
  }
}

/** The slot of a tag, to be moved from the primary that has it to another one. */
export function migrationOf(deployment: RedisDeployment, servers: Servers, tag: string): Migration {
  const slot = slotOf(tag);
  const primaries = servers.primaries();
  const source = primaries.find(({ slots }) => slots.some(([first, last]) => first <= slot && slot <= last))!;
  const target = primaries.find((primary) => primary !== source)!;
  const pair = [serverAt(deployment, source.address), serverAt(deployment, target.address)] as const;
  return new Migration(
    slot,
    pair,
    primaries.map(({ address }) => serverAt(deployment, address)),
  );
}
