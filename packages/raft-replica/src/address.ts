import { BlockList, isIP } from "node:net";

export interface Address {
  /** An IPv6 address has no brackets here. */
  readonly host: string;
  readonly port: number;
}

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8);
loopback.addAddress("::1", "ipv6");

/** Parses `host:port`, or a port of the loopback address. @throws {RangeError} */
export function parseAddress(value: unknown, name: string, portMin = 1): Address {
  const text = typeof value === "number" || typeof value === "string" ? String(value) : "";
  const [, host = "127.0.0.1", port] = /^(?:([\w.-]{1,253}|\[[\da-fA-F:.]+\]):)?(\d{1,5})$/.exec(text) ?? [];
  if (!(Number(port) >= portMin && Number(port) <= 65_535) || !URL.canParse(`http://${host}`)) {
    throw new RangeError(`expected ${name} to be a port or host:port, got ${JSON.stringify(value)}`);
  }
  // The URL has the canonical form of the host.
  return { host: new URL(`http://${host}`).hostname.replace(/^\[|\]$/g, ""), port: Number(port) };
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

export function isLoopback({ host }: Address): boolean {
  const family = isIP(host);
  return family === 0 ? host === "localhost" : loopback.check(host, family === 4 ? "ipv4" : "ipv6");
}

/** Whether it stands for all addresses of a machine. */
export function isWildcard({ host }: Address): boolean {
  return host === "0.0.0.0" || host === "::";
}
