import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Address, Network } from "../../harness/network.ts";

const run = promisify(execFile);
const peerPort = 7001;
const clientPort = 7101;
/** A MAC address that no interface has. */
const unusedAddress = "02:00:00:00:02:00";

/** Counts the networks of this process. Each gets unique names, because the kernel removes earlier ones asynchronously. */
let networks = 0;

/** Runs `ip` with its arguments in one string. */
async function ip(args: string): Promise<void> {
  await run("ip", args.split(" "));
}

/**
 * Gives each member a network namespace with its own address, connected by a bridge. A cut silently drops the packets in one
 * direction by sending them to an unused MAC address. A rejecting route would notify the sender, which would then retry sooner
 * than after real packet loss. This needs root on Linux.
 */
export class Namespaces implements Network {
  readonly kind = "namespaces";
  readonly #ids: readonly string[];
  /** The prefix of interface names, which may have at most 15 characters. */
  readonly #name: string;
  readonly #subnet: string;
  /** The links that are cut, each as `from to`. */
  readonly #cuts = new Set<string>();

  constructor(ids: readonly string[]) {
    this.#ids = ids;
    this.#name = `mon${process.pid.toString(36)}${(networks++ % 1296).toString(36).padStart(2, "0")}`;
    this.#subnet = `10.${200 + (process.pid % 50)}.${Math.floor(process.pid / 50) % 250}`;
  }

  /** Whether this process may make namespaces here. */
  static async isPossible(): Promise<boolean> {
    if (process.platform !== "linux" || process.getuid?.() !== 0) return false;
    const probe = `monprobe${process.pid}`;
    try {
      await ip(`netns add ${probe}`);
      await ip(`netns del ${probe}`);
      return true;
    } catch {
      return false;
    }
  }

  async open(): Promise<void> {
    const bridge = `${this.#name}br`;
    await ip(`link add ${bridge} type bridge`);
    await ip(`addr add ${this.#subnet}.254/24 dev ${bridge}`);
    await ip(`link set ${bridge} up`);
    for (const id of this.#ids) {
      const space = this.#spaceOf(id);
      await ip(`netns add ${space}`);
      await ip(`-n ${space} link set lo up`);
      await ip(`link add ${space}v type veth peer name eth0 address ${this.#linkOf(id)} netns ${space}`);
      await ip(`link set ${space}v master ${bridge} up`);
      await ip(`-n ${space} addr add ${this.#hostOf(id)}/24 dev eth0`);
      await ip(`-n ${space} link set eth0 up`);
    }
    for (const from of this.#ids) {
      for (const to of this.#ids) if (from !== to) await this.#direct(from, to, this.#linkOf(to));
    }
  }

  peerAddress(_from: string, to: string): Address {
    return { host: this.#hostOf(to), port: peerPort };
  }

  clientAddress(id: string): Address {
    return { host: this.#hostOf(id), port: clientPort };
  }

  commandOf(id: string, command: readonly string[]): readonly string[] {
    return ["ip", "netns", "exec", this.#spaceOf(id), ...command];
  }

  /** The file of a member's network namespace. */
  pathOf(id: string): string {
    return `/run/netns/${this.#spaceOf(id)}`;
  }

  async cut(from: string, to: string): Promise<void> {
    if (this.#cuts.has(`${from} ${to}`)) return;
    this.#cuts.add(`${from} ${to}`);
    await this.#direct(from, to, unusedAddress);
  }

  async restore(from: string, to: string): Promise<void> {
    if (!this.#cuts.delete(`${from} ${to}`)) return;
    await this.#direct(from, to, this.#linkOf(to));
  }

  async heal(): Promise<void> {
    for (const cut of this.#cuts) {
      const [from, to] = cut.split(" ");
      await this.restore(from!, to!);
    }
  }

  async close(): Promise<void> {
    for (const id of this.#ids) {
      await ip(`link del ${this.#spaceOf(id)}v`).catch(() => {});
      await ip(`netns del ${this.#spaceOf(id)}`).catch(() => {});
    }
    await ip(`link del ${this.#name}br`).catch(() => {});
  }

  #spaceOf(id: string): string {
    return `${this.#name}${id}`;
  }

  /** Sets the MAC address to which `from` sends its packets for `to`. */
  async #direct(from: string, to: string, link: string): Promise<void> {
    const neighbour = `${this.#hostOf(to)} lladdr ${link} dev eth0 nud permanent`;
    await ip(`-n ${this.#spaceOf(from)} neigh replace ${neighbour}`);
  }

  #linkOf(id: string): string {
    return `02:00:00:00:01:0${this.#ids.indexOf(id) + 1}`;
  }

  #hostOf(id: string): string {
    return `${this.#subnet}.${this.#ids.indexOf(id) + 1}`;
  }
}
