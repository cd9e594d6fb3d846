import { assertOptionNames } from "@mon/base/internal";
import type { Probes } from "@mon/hostmgr/hosts";
import { AddressChooser, type AddressPolicy } from "./checked-address.ts";
import { grpcHealthOnce } from "./grpc-probe.ts";
import { getOnce } from "./http-probe.ts";
import { runOnce, type ScriptUser } from "./script-probe.ts";
import { connectOnce } from "./tcp-probe.ts";

/** What probes may connect to, and which programs they may run. */
export interface NodeProbesOptions extends AddressPolicy {
  /** Folders whose programs may be run. Default: none. */
  readonly scriptFolders?: readonly string[] | undefined;
  /** The user that programs run as. Default: the user of this process; only root can choose another. */
  readonly scriptUser?: ScriptUser | undefined;
  /** The maximum number of concurrent programs. Default 4. The time that others wait counts towards their timeouts. */
  readonly scriptsMax?: number | undefined;
}

/** Probes that use this machine's sockets and processes. Each call closes what it opened before it settles. */
export function createNodeProbes(options: NodeProbesOptions = {}): Probes {
  assertOptionNames("createNodeProbes", options, [
    "ranges",
    "resolver",
    "scriptFolders",
    "scriptUser",
    "scriptsMax",
  ]);
  const { scriptFolders = [], scriptUser, scriptsMax = 4, ...policy } = options;
  const addresses = new AddressChooser(policy);
  const scripts = new Semaphore(scriptsMax);
  return {
    connect: async ({ host, port }, { signal }) =>
      connectOnce(await addresses.choose(host, signal), port, signal),
    get: async (text, { signal }) => {
      const url = new URL(text);
      return getOnce(url, await addresses.choose(url.hostname, signal), signal);
    },
    grpcHealth: async (target, { signal }) =>
      grpcHealthOnce(target, await addresses.choose(target.host, signal), signal),
    run: async (script, { signal }) => {
      await scripts.acquire(signal);
      try {
        return await runOnce(script, scriptFolders, signal, scriptUser);
      } finally {
        scripts.release();
      }
    },
  };
}

/** Admits callers in order, up to a number at a time. */
class Semaphore {
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(max: number) {
    this.#free = max;
  }

  async acquire(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#free > 0) {
      this.#free--;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      const abort = (): void => {
        this.#waiting.delete(go);
        reject(signal.reason);
      };
      const go = (): void => {
        signal.removeEventListener("abort", abort);
        resolve();
      };
      this.#waiting.add(go);
      signal.addEventListener("abort", abort, { once: true });
    });
  }

  /** Admits the caller that has waited longest. */
  release(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#free++;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}
