import { createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import type { ServerAddress } from "../../src/wire/link.ts";
import { ReplyParser } from "../../src/wire/reply-parser.ts";

/** Returns the RESP reply to a command, or undefined to send none. */
export type Answer = (command: readonly string[], socket: Socket) => string | undefined;

/** Starts a fake server for replies that a real one cannot be made to send on cue. It listens until the test ends. */
export async function startScripted(answer: Answer): Promise<ServerAddress> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on("error", () => {});
    // Commands are arrays of bulk strings, as replies may be.
    const parser = new ReplyParser({ bulkBytesMax: 1024 * 1024, elementsMax: 1000 });
    socket.on("data", (piece) =>
      parser.push(piece, (command) => {
        const reply = answer(
          (command as Uint8Array[]).map((part) => Buffer.from(part).toString()),
          socket,
        );
        if (reply !== undefined) socket.write(reply);
      }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return { host: "127.0.0.1", port: (server.address() as { port: number }).port };
}

/** A bulk string in RESP. */
export function bulk(text: string): string {
  return `$${Buffer.byteLength(text)}\r\n${text}\r\n`;
}
