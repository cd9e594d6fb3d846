import { once } from "node:events";
import { constants, type Http2Session, type ServerHttp2Stream } from "node:http2";
import { describe, expect, it } from "vitest";
import { type Addresses, append, readIndex, type Site, snapshotMessage, startSite } from "./support.ts";

const codes: [string, number][] = [
  ["in good order", constants.NGHTTP2_NO_ERROR],
  ["with an error", constants.NGHTTP2_INTERNAL_ERROR],
  ["because of too many pings", constants.NGHTTP2_ENHANCE_YOUR_CALM],
];

/** The moments at which the first connection gets its GOAWAY. */
const moments: Record<string, (b: Site, go: (session: Http2Session) => void) => void> = {
  "while it is made": ({ server }, go) => server.once("session", go),
  "when its stream begins": ({ server }, go) => {
    server.once("stream", ({ session }: ServerHttp2Stream) => go(session!));
  },
  "when its stream is open": ({ server, handler }, go) => {
    server.once("stream", ({ session }: ServerHttp2Stream) => {
      handler.onReceive = () => {
        handler.onReceive = () => {};
        go(session!);
      };
    });
  },
  "in the middle of a message": ({ server }, go) => {
    server.once("stream", (stream: ServerHttp2Stream) => {
      let bytes = 0;
      stream.on("data", (piece: Buffer) => {
        bytes += piece.length;
        if (bytes - piece.length < 1 << 20 && bytes >= 1 << 20) go(stream.session!);
      });
    });
  },
};

/** Unhandled errors fail a run of Vitest, so each of these also shows that the process lives on. */
describe.each(codes)("a connection that gets a GOAWAY %s", (_, code) => {
  it.each(Object.keys(moments))("%s is replaced, and messages arrive again", async (moment) => {
    const addresses: Addresses = new Map();
    await using a = await startSite("a", addresses);
    await using b = await startSite("b", addresses);
    const sessions: Http2Session[] = [];
    b.server.on("session", (session) => sessions.push(session));
    let gone = false;
    moments[moment]!(b, (session) => {
      gone = true;
      session.goaway(code);
    });
    let number = 0;
    const isBack = (): boolean =>
      sessions.length > 1 &&
      b.handler.received.some((message) => message.type === "readIndex" && message.requestId === number);
    while (!isBack()) {
      const lost = a.handler.lost.length;
      number++;
      a.transport.send("b", [append("a", "b", number, 2 << 20), readIndex("a", "b", number)]);
      const sent = number;
      const told = a.handler.until(() => a.handler.lost.length > lost);
      const arrived = b.handler.until(() =>
        b.handler.received.some((message) => message.type === "readIndex" && message.requestId === sent),
      );
      await Promise.race([told, arrived]);
    }
    expect(gone).toBe(true);
    expect(a.transport.links()).toMatchObject([{ nodeId: "b", isOpen: true }]);
    expect(b.errors.filter((error) => error.code !== "RAFT_UNREACHABLE")).toEqual([]);
  });

  it("with a snapshot on it ends the snapshot, or lets it come to its end", async () => {
    const addresses: Addresses = new Map();
    await using a = await startSite("a", addresses);
    await using b = await startSite("b", addresses);
    const chunk = new Uint8Array(64 * 1024);
    const begun = once(b.server, "stream");
    const told = Promise.withResolvers<void>();
    async function* chunks() {
      yield chunk;
      const [stream] = (await begun) as [ServerHttp2Stream];
      stream.session!.goaway(code);
      await told.promise;
      yield chunk;
    }
    const message = snapshotMessage("a", "b", 2 * chunk.length);
    const outcome = a.transport.sendSnapshot("b", message, chunks(), new AbortController().signal).then(
      () => "sent",
      (error) => error.code,
    );
    // The GOAWAY has arrived once a second, later connection has delivered a message.
    a.transport.send("b", [readIndex("a", "b", 1)]);
    await b.handler.until(() => b.handler.received.length > 0);
    told.resolve();
    expect(await outcome).toBe(code === constants.NGHTTP2_NO_ERROR ? "sent" : "RAFT_UNREACHABLE");
  });
});
