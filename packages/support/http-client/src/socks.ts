import { once } from "node:events";
import type { Socket } from "node:net";
import { dial } from "./dial.ts";
import { endpointOf } from "./proxy.ts";
import { userOf } from "./secrets.ts";

const version = 5;
const methods = { none: 0, password: 2 };
const connectCommand = 1;
const addressTypes = { ipv4: 1, name: 3, ipv6: 4 };

/**
 * Connects to the host of a URL through a SOCKS5 proxy, which resolves its name.
 *
 * @see RFC 1928, and RFC 1929 for passwords
 */
export async function connectSocks(proxy: URL, url: URL, signal: AbortSignal): Promise<Socket> {
  const socket = await dial(endpointOf(proxy), signal);
  const closed = new AbortController();
  socket.once("close", () => closed.abort());
  const ended = AbortSignal.any([signal, closed.signal]);
  /** Reads without consuming what follows, which belongs to the tunnel. */
  const read = async (length: number): Promise<number[]> => {
    const bytes: number[] = [];
    while (bytes.length < length) {
      const byte: Buffer | null = socket.read(1);
      if (byte === null) await once(socket, "readable", { signal: ended });
      else bytes.push(...byte);
    }
    return bytes;
  };
  const exchange = (request: number[], replyLength: number): Promise<number[]> => {
    socket.write(Buffer.from(request));
    return read(replyLength);
  };
  try {
    const user = userOf(proxy);
    const offered = user === undefined ? [methods.none] : [methods.none, methods.password];
    const [replyVersion, method] = await exchange([version, offered.length, ...offered], 2);
    if (replyVersion !== version) throw new Error("it is not a SOCKS5 proxy");
    if (method === methods.password && user !== undefined) {
      const [, status] = await exchange([1, ...user.flatMap(withLength)], 2);
      if (status !== 0) throw new Error("it rejected the user name or password");
    } else if (method !== methods.none) throw new Error("it requires authentication");
    const { host, port } = endpointOf(url);
    const address = [addressTypes.name, ...withLength(host), port >> 8, port & 0xff];
    const [, reply, , type] = await exchange([version, connectCommand, 0, ...address], 4);
    if (reply !== 0) throw new Error(`it could not connect to ${url.host} (SOCKS reply ${reply})`);
    // The reply ends with the address and port that the proxy has bound.
    const addressLength =
      type === addressTypes.ipv4 ? 4 : type === addressTypes.ipv6 ? 16 : (await read(1))[0]!;
    await read(addressLength + 2);
    return socket;
  } catch (error) {
    socket.destroy();
    throw socket.readableEnded ? new Error("it closed the connection") : error;
  }
}

function withLength(text: string): number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw new RangeError("SOCKS allows at most 255 bytes in a name or password");
  return [bytes.length, ...bytes];
}
