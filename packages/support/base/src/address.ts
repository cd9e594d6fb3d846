/**
 * Addresses as people write them: `name:port`, `10.0.0.7:port`, `[2001:db8::7]:port`.
 *
 * @packageDocumentation
 */

/** A host and a port of it. */
export interface HostAndPort {
  /** A name or an address; IPv6 without brackets. */
  readonly host: string;
  readonly port: number;
}

// Internet host names have no underscores, but Docker Compose's names do, and resolvers accept them.
const label = "\\w(?:[\\w-]{0,61}\\w)?";
const name = `(?=[\\w.-]{1,253}(?::|$))${label}(?:\\.${label})*\\.?`;
const port = "[1-9]\\d{0,3}|[1-5]\\d{4}|6[0-4]\\d{3}|65[0-4]\\d\\d|655[0-2]\\d|6553[0-5]";

/** The form of a host and a port from 1 to 65535. */
export const hostAndPortPattern: RegExp = new RegExp(`^(?:\\[([\\dA-Fa-f:.]{2,45})\\]|(${name})):(${port})$`);

const namePattern = new RegExp(`^${name}$`);

/** Whether a string is a valid host name or IPv4 address. */
export function isHostName(text: string): boolean {
  return namePattern.test(text);
}

/** Parses `host:port`. Returns undefined if it is invalid. */
export function parseHostAndPort(text: string): HostAndPort | undefined {
  const [, ipv6, named, digits] = hostAndPortPattern.exec(text) ?? [];
  const host = ipv6 ?? named;
  if (host === undefined || (ipv6 !== undefined && !URL.canParse(`http://[${ipv6}]`))) return undefined;
  return { host, port: Number(digits) };
}

/** Writes a host and a port, with brackets around IPv6. */
export function formatHostAndPort({ host, port }: HostAndPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** One less than the maximum length of a host id, so that the length fits into a one-byte varint. */
const idLengthMax = 127;
/** Matches a valid id that at most a port follows. Writes derive an id for each host of a request, and most values are like this. */
const plainAddress = /^[A-Za-z0-9][A-Za-z0-9._-]{0,126}(?=(?::\d*)?$)/;

/** Derives a host id from a name, an address with or without a port, or a URL. It is empty if the value has no letter or digit. */
export function hostIdFromAddress(value: string): string {
  const plain = plainAddress.exec(value);
  if (plain !== null) return plain[0];
  const [, host = value] = /^[a-z][a-z0-9+.-]*:\/\/(?:[^/@]*@)?([^/?#]+)/i.exec(value) ?? [];
  // Strips the port. A bare IPv6 address does not match, so its last group is not mistaken for a port.
  const [, name = host] = /^(\[[^\]]*\]|[^:]*)(?::\d*)?$/.exec(host) ?? [];
  return name
    .replace(/^[^A-Za-z0-9]+/, "")
    .replace(/\]$/, "")
    .replace(/[^A-Za-z0-9._-]/g, "-")
    .slice(0, idLengthMax);
}

const localName =
  /^([a-z][a-z0-9+.-]*:\/\/)?(?:localhost(?:\.|\.localdomain)?|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\]|::1$|(?=:\d))(?=(?::\d+)?(?:\/|$))/i;

/** Whether an address or a URL means a different machine wherever it is used, as `localhost:9100`, `127.0.0.1` and `:9100` do. */
export function isLocalAddress(value: string): boolean {
  return localName.test(value);
}

/** Replaces the host of a {@link isLocalAddress | local address}. Other values stay as they are. */
export function withLocalHost(value: string, host: string): string {
  return value.replace(localName, (_, scheme = "") => scheme + host);
}
