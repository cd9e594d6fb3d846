import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  constants,
  type Http2Session,
  type IncomingHttpHeaders,
} from "node:http2";
import type { DescMethod } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import { peerMessageBytesMax } from "@mon/rpc";
import type { PeerSession } from "./peer-session.ts";
import { messagesOf, reuseHeader } from "./plain-frames.ts";
import { pathOfMethod, plainContentType } from "./plain-methods.ts";

export interface CallStream {
  readonly stream: ClientHttp2Stream;
  /** Whether the stream stays open after its request. */
  readonly isReusable: boolean;
  readonly messages: AsyncIterator<Uint8Array, void>;
  /** The trailers, or else the headers: a refusal may have its status there. */
  status: IncomingHttpHeaders | undefined;
}

const headers = { "content-type": plainContentType, te: "trailers" } as const;
const idleMax = 8;

/** Opens the streams for one method of one broker, and keeps those that can carry another call. */
export class CallStreams {
  readonly #session: PeerSession;
  readonly #method: DescMethod;
  /** The idle streams of each connection that has offered to reuse them. */
  readonly #idle = new WeakMap<Http2Session, CallStream[]>();

  constructor(session: PeerSession, method: DescMethod) {
    this.#session = session;
    this.#method = method;
  }

  async take(): Promise<CallStream> {
    const connection = await this.#session.open();
    const idle = this.#idle.get(connection);
    for (let call = idle?.pop(); call !== undefined; call = idle?.pop())
      if (!call.stream.closed && !call.stream.destroyed) return call;
    return this.#create(connection, idle !== undefined);
  }

  /** Takes back a stream whose call has ended with success. */
  keep(call: CallStream): void {
    const { session } = call.stream;
    const idle = session?.closed === false ? this.#idle.get(session) : undefined;
    if (idle !== undefined && idle.length < idleMax) idle.push(call);
    else cancel(call.stream);
  }

  #create(connection: ClientHttp2Session, isReusable: boolean): CallStream {
    const stream = connection.request({
      ...headers,
      ...(isReusable && { [reuseHeader]: "1" }),
      ...this.#session.headersOf("POST", pathOfMethod(this.#method)),
    });
    const messages = messagesOf(stream, peerMessageBytesMax, Code.Unavailable);
    const call: CallStream = { stream, isReusable, messages, status: undefined };
    // The reader of the messages receives the error.
    stream.on("error", () => {});
    stream.once("response", (sent) => {
      call.status = sent;
      if (reuseHeader in sent && !this.#idle.has(connection)) this.#idle.set(connection, []);
    });
    stream.once("trailers", (sent) => (call.status = sent));
    return call;
  }
}

/** Cancels a call unless both sides have ended it. Closing alone would keep a stream that still has unread data. */
export function cancel(stream: ClientHttp2Stream): void {
  if ((stream.readableEnded && stream.writableEnded) || stream.destroyed) return;
  stream.close(constants.NGHTTP2_CANCEL);
  stream.destroy();
}
