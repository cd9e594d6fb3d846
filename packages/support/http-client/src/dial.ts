import { addAbortListener } from "node:events";
import { connect, isIPv4, isIPv6, type Socket } from "node:net";
import type { HostAndPort } from "@mon/base/internal";
import { HostResolver } from "./dns/host-resolver.ts";
import { failureText } from "./messages.ts";

/** The idle time before the first TCP keep-alive probe, as in Go. */
export const keepAliveDelayMs = 15_000;
/** The time after which the next address is tried too, as in Go. */
const attemptDelayMs = 300;

let resolver: HostResolver | undefined;

/** Looks up a host and opens a TCP connection. The signal has no effect on the returned socket. */
export async function dial({ host, port }: HostAndPort, signal: AbortSignal): Promise<Socket> {
  resolver ??= new HostResolver();
  const addresses = await resolver.addressesOf(host, signal);
  signal.throwIfAborted();
  const options = { port, noDelay: true, keepAlive: true, keepAliveInitialDelay: keepAliveDelayMs };
  return connectToAny(addresses, (address) => connect({ ...options, host: address }), signal);
}

/**
 * Starts an attempt for one address after the other, and returns the first socket that connects. Earlier attempts continue. Node's
 * `autoSelectFamily` cancels each after a fraction of a second, and so never reaches a distant host whose last address is unreachable.
 *
 * @see RFC 8305, §5
 */
export function connectToAny(
  addresses: readonly string[],
  open: (address: string) => Socket,
  signal: AbortSignal,
): Promise<Socket> {
  const ordered = alternatingFamilies(addresses);
  const sockets: Socket[] = [];
  const errors: Error[] = [];
  let timer: NodeJS.Timeout | undefined;
  let isSettled = false;
  return new Promise((resolve, reject) => {
    const settle = (connected: Socket | undefined, error?: unknown): void => {
      isSettled = true;
      clearTimeout(timer);
      listener[Symbol.dispose]();
      for (const socket of sockets) if (socket !== connected) socket.destroy();
      if (connected === undefined) reject(error);
      else resolve(connected);
    };
    const onError = (error: Error): void => {
      if (isSettled) return;
      if (errors.push(error) < ordered.length) attempt();
      else if (errors.length === 1) settle(undefined, error);
      else settle(undefined, new AggregateError(errors, errors.map(failureText).join("; ")));
    };
    const attempt = (): void => {
      clearTimeout(timer);
      const address = ordered[sockets.length];
      if (address === undefined) return;
      const socket = open(address);
      sockets.push(socket.on("error", onError).once("connect", () => settle(socket)));
      if (sockets.length < ordered.length) timer = setTimeout(attempt, attemptDelayMs);
    };
    attempt();
    const listener = addAbortListener(signal, () => settle(undefined, signal.reason));
  });
}

function alternatingFamilies(addresses: readonly string[]): string[] {
  const families = [addresses.filter(isIPv6), addresses.filter(isIPv4)];
  return addresses.flatMap((_, index) => families.flatMap((family) => family[index] ?? []));
}
