import { connect, type Socket } from "node:net";
import { grpcFrame } from "@mon/proto/frames";

const frameHeaderBytes = 9;
const [typeData, typeHeaders, typeReset, typeSettings, typePing, typeGoAway, typeWindow] = [
  0, 1, 3, 4, 6, 7, 8,
];
const [flagEndStream, flagAck, flagEndHeaders] = [1, 1, 4];
const [settingTableSize, settingPush, settingWindow] = [1, 2, 4];
const defaultWindow = 65_535;
/** The receive window. It is larger than the data that is ever in flight. */
const receiveWindow = 1 << 30;
const maxFrameBytes = 16_384;

/** Receives the events of a stream. */
export interface StreamHandler {
  /** A piece of the body; valid during the call. */
  data(bytes: Buffer): void;
  /** @param ok - true if the server ended the stream normally, and false if it was reset or lost */
  end(ok: boolean): void;
}

interface OpenStream {
  readonly handler: StreamHandler;
  /** The stream's remaining send window, in bytes. */
  window: number;
  /** The frame payloads that wait for window space. */
  waiting: { readonly bytes: Buffer; readonly end: boolean }[];
}

/**
 * A minimal HTTP/2 client for gRPC without TLS. Request headers are constant bytes, response headers are ignored, and all
 * frames of one event loop turn go out in one write. A unary call costs a few microseconds, whereas node:http2 takes a hundred
 * and would dominate the measurement.
 */
export class Http2Link {
  readonly #socket: Socket;
  readonly #streams = new Map<number, OpenStream>();
  /** The streams that are blocked by flow control, in order. */
  readonly #blocked = new Set<number>();
  #out: Buffer[] = [];
  #rest: Buffer = Buffer.alloc(0);
  #nextStream = 1;
  #window = defaultWindow;
  #initialWindow = defaultWindow;
  #received = 0;
  #isFlushDue = false;
  #failure: Error | undefined;
  readonly #onFailure: (error: Error) => void;

  private constructor(socket: Socket, onFailure: (error: Error) => void) {
    this.#socket = socket;
    this.#onFailure = onFailure;
    socket.setNoDelay(true);
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("error", (error) => this.#fail(error));
    socket.on("close", () => this.#fail(new Error("the connection was closed")));
    this.#out.push(
      Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
      settings(),
      windowUpdate(0, receiveWindow),
    );
    this.#flushSoon();
  }

  /** @param onFailure - called once when the connection is lost, after its streams have ended */
  static async open(port: number, onFailure: (error: Error) => void = () => {}): Promise<Http2Link> {
    const socket = connect({ port, host: "127.0.0.1" });
    await new Promise<void>((resolve, reject) => {
      socket.once("connect", resolve);
      socket.once("error", reject);
    });
    return new Http2Link(socket, onFailure);
  }

  /**
   * Starts a call with headers from {@link requestHead}.
   *
   * @returns the stream id
   */
  open(head: Buffer, handler: StreamHandler): number {
    const id = this.#nextStream;
    this.#nextStream += 2;
    if (this.#failure !== undefined) {
      queueMicrotask(() => handler.end(false));
      return id;
    }
    this.#streams.set(id, { handler, window: this.#initialWindow, waiting: [] });
    this.#push(frame(typeHeaders, flagEndHeaders, id, head));
    return id;
  }

  /** Sends a gRPC message. @param end - whether it is the call's last */
  send(id: number, message: Uint8Array, end: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    const body = Buffer.from(grpcFrame(message).buffer);
    for (let from = 0; from < body.length; from += maxFrameBytes) {
      const bytes = body.subarray(from, from + maxFrameBytes);
      stream.waiting.push({ bytes, end: end && from + maxFrameBytes >= body.length });
    }
    this.#sendWaiting(id, stream);
  }

  close(): void {
    this.#failure ??= new Error("the link is closed");
    this.#socket.destroy();
    this.#endAll();
  }

  #sendWaiting(id: number, stream: OpenStream): void {
    while (stream.waiting.length > 0) {
      const { bytes, end } = stream.waiting[0]!;
      if (bytes.length > stream.window || bytes.length > this.#window) {
        this.#blocked.add(id);
        return;
      }
      stream.waiting.shift();
      stream.window -= bytes.length;
      this.#window -= bytes.length;
      this.#push(frame(typeData, end ? flagEndStream : 0, id, bytes));
    }
    this.#blocked.delete(id);
  }

  #push(bytes: Buffer): void {
    this.#out.push(bytes);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      const out = this.#out;
      this.#out = [];
      if (!this.#socket.destroyed) this.#socket.write(out.length === 1 ? out[0]! : Buffer.concat(out));
    });
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    while (bytes.length - at >= frameHeaderBytes) {
      const length = bytes.readUIntBE(at, 3);
      const end = at + frameHeaderBytes + length;
      if (end > bytes.length) break;
      const id = bytes.readUInt32BE(at + 5) & 0x7fffffff;
      this.#handle(bytes[at + 3]!, bytes[at + 4]!, id, bytes.subarray(at + frameHeaderBytes, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
  }

  #handle(type: number, flags: number, id: number, payload: Buffer): void {
    switch (type) {
      case typeData:
        this.#countReceived(payload.length);
        this.#streams.get(id)?.handler.data(payload);
        if (flags & flagEndStream) this.#end(id, true);
        return;
      case typeHeaders:
        if (flags & flagEndStream) this.#end(id, true);
        return;
      case typeReset:
        this.#end(id, false);
        return;
      case typeSettings:
        if (flags & flagAck) return;
        this.#settle(payload);
        this.#push(frame(typeSettings, flagAck, 0, Buffer.alloc(0)));
        return;
      case typePing:
        if (!(flags & flagAck)) this.#push(frame(typePing, flagAck, 0, Buffer.from(payload)));
        return;
      case typeWindow:
        this.#widen(id, payload.readUInt32BE(0) & 0x7fffffff);
        return;
      case typeGoAway:
        this.#fail(new Error(`the connection was closed with code ${payload.readUInt32BE(4)}`));
        return;
      default: // Continuations of headers, and priorities.
    }
  }

  #settle(payload: Buffer): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== settingWindow) continue;
      const window = payload.readUInt32BE(at + 2);
      for (const stream of this.#streams.values()) stream.window += window - this.#initialWindow;
      this.#initialWindow = window;
    }
    this.#sendBlocked();
  }

  #widen(id: number, bytes: number): void {
    if (id === 0) {
      this.#window += bytes;
    } else {
      const stream = this.#streams.get(id);
      if (stream !== undefined) stream.window += bytes;
    }
    this.#sendBlocked();
  }

  #sendBlocked(): void {
    for (const id of this.#blocked) {
      const stream = this.#streams.get(id);
      if (stream === undefined) this.#blocked.delete(id);
      else this.#sendWaiting(id, stream);
    }
  }

  /**
   * Periodically replenishes the connection's window. Stream windows are not, so a stream carries at most {@link receiveWindow}
   * bytes.
   */
  #countReceived(bytes: number): void {
    this.#received += bytes;
    if (this.#received < receiveWindow / 4) return;
    this.#push(windowUpdate(0, this.#received));
    this.#received = 0;
  }

  #end(id: number, ok: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    this.#blocked.delete(id);
    stream.handler.end(ok);
  }

  #fail(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#socket.destroy();
    this.#endAll();
    this.#onFailure(error);
  }

  #endAll(): void {
    for (const id of [...this.#streams.keys()]) this.#end(id, false);
  }
}

/** Encodes the headers of a gRPC call in HPACK without the dynamic table or Huffman coding, so that the bytes are constant. */
export function requestHead(path: string): Buffer {
  const text = (value: string): Buffer => Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
  return Buffer.concat([
    Buffer.from([0x83, 0x86, 0x04]), // :method POST, :scheme http, :path
    text(path),
    Buffer.from([0x01]), // :authority
    text("127.0.0.1"),
    Buffer.from([0x0f, 0x10]), // content-type
    text("application/grpc"),
    Buffer.from([0x00]),
    text("te"),
    text("trailers"),
  ]);
}

function frame(type: number, flags: number, id: number, payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(frameHeaderBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(id, 5);
  bytes.set(payload, frameHeaderBytes);
  return bytes;
}

/** Returns the SETTINGS frame: no dynamic header table, no server push, and very large windows. */
function settings(): Buffer {
  const payload = Buffer.alloc(18);
  [
    [settingTableSize, 0],
    [settingPush, 0],
    [settingWindow, receiveWindow],
  ].forEach(([name, value], at) => {
    payload.writeUInt16BE(name!, 6 * at);
    payload.writeUInt32BE(value!, 6 * at + 2);
  });
  return frame(typeSettings, 0, 0, payload);
}

function windowUpdate(id: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frame(typeWindow, 0, id, payload);
}
