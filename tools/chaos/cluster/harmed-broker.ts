/**
 * Preloaded into a broker to inject faults. Messages from the parent shift its wall clock, and its connections to other
 * brokers are redirected through the configured proxies.
 */
import { Socket } from "node:net";
import process from "node:process";
import { isMainThread } from "node:worker_threads";

/** A message from the parent process. */
export interface Harm {
  /** The offset of the wall clock from the real time. */
  readonly clockShiftMs: number;
}

// Worker threads get the same preloads, but they neither supply the broker's time nor connect to other brokers.
if (isMainThread) {
  let clockShiftMs = 0;
  const TrueDate = Date;
  class ShiftedDate extends TrueDate {
    constructor(...args: readonly []) {
      if (args.length > 0) super(...args);
      else super(TrueDate.now() + clockShiftMs);
    }

    static override now(): number {
      return TrueDate.now() + clockShiftMs;
    }
  }
  // The cast is safe, because `Date` is only ever called with `new`.
  globalThis.Date = ShiftedDate as unknown as DateConstructor;
  process.on("message", (harm: Harm) => {
    clockShiftMs = harm.clockShiftMs;
  });
  // The message listener makes the IPC channel keep the process alive, which it must not.
  process.channel?.unref();

  const proxies = proxiesOf(process.env.MON_TOOLS_PROXIES ?? "");
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function connectByProxy(this: Socket, ...args: unknown[]): Socket {
    const options: unknown = Array.isArray(args[0]) ? args[0][0] : args[0];
    if (typeof options === "object" && options !== null && "port" in options) {
      options.port = proxies.get(Number(options.port)) ?? options.port;
    }
    return Reflect.apply(connect, this, args);
  };
}

/** Parses `7001=9001,7002=9002` into a map from peer port to proxy port. */
function proxiesOf(text: string): Map<number, number> {
  const pairs = text.split(",").filter((pair) => pair !== "");
  return new Map(pairs.map((pair) => pair.split("=").map(Number) as [number, number]));
}
