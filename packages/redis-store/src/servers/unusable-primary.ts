import { ServerError } from "./server-error.ts";

/** A sentinel has responded, but the server that it names as the primary cannot be used. */
export class UnusablePrimary extends ServerError {
  /** `host:port`. */
  readonly primary: string;
  /** The epoch of the sentinel's view. */
  readonly epoch: number;

  /** @param cause - the failure at that server */
  constructor(primary: string, epoch: number, cause: ServerError) {
    super(cause.code, cause.message, cause, { cause });
    this.primary = primary;
    this.epoch = epoch;
  }
}
