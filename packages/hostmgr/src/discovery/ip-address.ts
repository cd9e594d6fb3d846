import ipaddr from "ipaddr.js";

/** An IP address as a number. IPv4-mapped IPv6 addresses are represented as IPv4. */
export interface IpAddress {
  readonly family: 4 | 6;
  readonly value: bigint;
}

/** Parses an address: four decimal numbers without leading zeros, or IPv6 without a zone. Undefined for anything else. */
export function parseAddress(text: string): IpAddress | undefined {
  const address = text.includes(":") ? parseIpv6(text) : parseIpv4(text);
  if (address === undefined) return undefined;
  const value = address.toByteArray().reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  return { family: address.kind() === "ipv4" ? 4 : 6, value };
}

/** Formats an address in its canonical form (RFC 5952 for IPv6). */
export function formatAddress({ family, value }: IpAddress): string {
  const bytes: number[] = [];
  for (let shift = family === 4 ? 24n : 120n; shift >= 0n; shift -= 8n)
    bytes.push(Number((value >> shift) & 0xffn));
  return ipaddr.fromByteArray(bytes).toString();
}

function parseIpv4(text: string): ipaddr.IPv4 | undefined {
  return ipaddr.IPv4.isValidFourPartDecimal(text) ? ipaddr.IPv4.parse(text) : undefined;
}

/** ipaddr.js also accepts zones, long groups, and octal or hexadecimal numbers in the IPv4 part. Systems disagree about those. */
const ipv6Pattern = /^(?:[\da-f]{0,4}:){2,8}(?:[\da-f]{0,4}|(?:0|[1-9]\d{0,2})(?:\.(?:0|[1-9]\d{0,2})){3})$/i;

function parseIpv6(text: string): ipaddr.IPv4 | ipaddr.IPv6 | undefined {
  // ipaddr.js reads `::1.2.3.4` as `::ffff:1.2.3.4`, which is another address.
  const explicit = /^::\d+\./.test(text) ? `0${text}` : text;
  return ipv6Pattern.test(text) && ipaddr.IPv6.isValid(explicit) ? ipaddr.process(explicit) : undefined;
}
