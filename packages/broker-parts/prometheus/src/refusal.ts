/** A request that gets another answer than it asked for. The message says why, and what to do. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  /** Of HTTP. */
  readonly status: 400 | 413 | 415 | 422 | 503;
  /** The reason under which the request is counted, where the status does not determine it. */
  readonly reason: string | undefined;

  constructor(status: Refusal["status"], message: string, reason?: string) {
    super(message);
    this.reason = reason;
    this.status = status;
  }
}
