import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { isLoopback } from "@mon/config";
import type { Sender } from "./report-times.ts";

/** The header with which `@mon/client` identifies its machine. */
export const bootIdHeader = "mon-boot-id";

/** How long the addresses of the machine are cached, in milliseconds. */
const rememberedMs = 60_000;

/** Finds out whether a program runs on the broker's machine. */
export class Senders {
  /** This machine's boot id; undefined on systems without one. */
  readonly #bootId = readBootId();
  #addresses: ReadonlySet<string> = new Set();
  #readAt = Number.NEGATIVE_INFINITY;

  /**
   * Classifies a sender.
   *
   * @param bootId - the sender's boot id. The address alone does not identify a sender in a container
   */
  of(address: string, bootId: string | undefined): Exclude<Sender, "unverified"> {
    const isHere = bootId !== undefined && bootId === this.#bootId;
    const plain = address.replace(/^::ffff:(?=\d+\.)/, "");
    return isHere || isLoopback(plain) || this.#isOwn(plain) ? "same machine" : "elsewhere";
  }

  #isOwn(address: string): boolean {
    const nowMs = performance.now();
    if (nowMs - this.#readAt > rememberedMs) {
      this.#addresses = readAddresses() ?? this.#addresses;
      this.#readAt = nowMs;
    }
    return this.#addresses.has(address);
  }
}

/** Returns undefined if the addresses cannot be listed, such as without a free file descriptor. */
function readAddresses(): Set<string> | undefined {
  try {
    return new Set(
      Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
    );
  } catch {
    return undefined;
  }
}

function readBootId(): string | undefined {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  } catch {
    return undefined;
  }
}
