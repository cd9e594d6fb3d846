/** The cheapest baseline: a `node:http2` server that only splits and counts messages, and sends an empty response to each. */
import type { ServerHttp2Stream } from "node:http2";
import { frameHeadBytes } from "@mon/base/internal";
import { FrameReader } from "@mon/proto/frames";
import { createHttp2Server, open } from "./http2-server.ts";

function serve(stream: ServerHttp2Stream): void {
  const frames = new FrameReader({ messageBytesMax: 4 << 20 });
  stream.respond({ ":status": 200, "content-type": "application/grpc+proto" });
  stream.on("data", (chunk: Buffer) => {
    let messages = 0;
    frames.read(chunk, () => messages++);
    if (messages > 0) stream.write(Buffer.alloc(messages * frameHeadBytes));
  });
  stream.on("end", () => stream.end());
  // A client that resets its stream must not crash the server.
  stream.on("error", () => {});
}

open(createHttp2Server().on("stream", serve));
