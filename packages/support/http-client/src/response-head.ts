import type { Socket } from "node:net";

/** The limit of a response's status line and headers, as in Go. Node's default is 16 KiB. */
export const headBytesMax: number = 10 * 1_048_576;

/** The value of each socket's `bytesRead` at the end of its last response, by that response's length. */
const responseEnds = new WeakMap<Socket, number>();

/** Whether a server has sent more than it announced, such as the line feed that `echo` appends. */
export function hasSurplus(socket: Socket): boolean {
  return socket.bytesRead > (responseEnds.get(socket) ?? Number.POSITIVE_INFINITY);
}

/**
 * Rewrites the head of the next response before Node's parser sees it. Shell scripts and small devices send heads that Go accepts,
 * and that this parser refuses even in its lenient mode.
 *
 * @param socket - the argument of a request's `socket` event, whose `data` listener is the parser
 */
export function normalizeNextHead(socket: Socket): void {
  const parsers = socket.listeners("data") as ((chunk: Buffer) => void)[];
  const chunks: Buffer[] = [];
  let bytes = 0;
  let tail = "";
  const release = (received: Buffer): void => {
    for (const parser of parsers) socket.on("data", parser);
    socket.off("data", collect).emit("data", received);
  };
  const collect = (chunk: Buffer): void => {
    const text = tail + chunk.toString("latin1");
    const textStart = bytes - tail.length;
    chunks.push(chunk);
    bytes += chunk.length;
    tail = text.slice(-2);
    const emptyLine = /\n\r?\n/.exec(text);
    const isOtherProtocol = textStart === 0 && !"HTTP/".startsWith(text.slice(0, 5));
    if (emptyLine !== null && !isOtherProtocol) {
      const received = chunks.length === 1 ? chunk : Buffer.concat(chunks);
      const end = textStart + emptyLine.index + emptyLine[0].length;
      const head = received.toString("latin1", 0, end);
      const normal = normalHead(head);
      const length = Number(/\ncontent-length:(.*)/i.exec(normal)?.[1] ?? Number.POSITIVE_INFINITY);
      responseEnds.set(socket, socket.bytesRead - socket.readableLength - bytes + end + length);
      release(
        normal === head ? received : Buffer.concat([Buffer.from(normal, "latin1"), received.subarray(end)]),
      );
    } else if (isOtherProtocol || bytes > headBytesMax) release(Buffer.concat(chunks));
  };
  socket.removeAllListeners("data").on("data", collect);
}

/** Follows Go's `http.ReadResponse`. What Go refuses, such as two different lengths, is left for the parser to refuse. */
function normalHead(head: string): string {
  const [status = "", ...fields] = head
    .replace(/\r?\n[ \t]+/g, " ")
    .split("\n")
    .slice(0, -2)
    .map((line) => line.slice(0, trimmedLength(line)));
  const lines = [status.replace(/ +/, " ")];
  const lengths = new Set([""]);
  for (const field of fields) {
    const name = field.slice(0, field.indexOf(":") + 1).toLowerCase();
    if (name.includes(" ") || name === ":") continue;
    if (name === "transfer-encoding:" && status.startsWith("HTTP/1.0")) continue;
    if (name === "content-length:") {
      const length = field.slice(name.length).trim();
      if (lengths.has(length)) continue;
      lengths.add(length);
    }
    lines.push(field);
  }
  return `${lines.join("\r\n")}\r\n\r\n`;
}

/** `trimEnd` would also remove the byte 0xA0, which may be part of a character in UTF-8. */
function trimmedLength(line: string): number {
  let { length } = line;
  while (length > 0 && " \t\r".includes(line[length - 1]!)) length--;
  return length;
}
