/** A RESP2 reply. Bulk strings are byte arrays that the receiver owns. A null bulk string or null array is `null`. */
export type Reply = number | string | Uint8Array | null | ReplyError | readonly Reply[];

/** An error reply. It is returned as a value, because the other commands of the batch may have succeeded. */
export class ReplyError {
  /** The first word: `OOM`, `MOVED`, `ERR`. */
  readonly code: string;
  /** The whole line. */
  readonly message: string;

  constructor(message: string) {
    this.message = message;
    const space = message.indexOf(" ");
    this.code = space < 0 ? message : message.slice(0, space);
  }
}
