import { randomInt } from "node:crypto";

/** Maps the host names in `deploy` to loopback addresses. The prefix is random, so that several networks fit on one machine. */
export class PodNetwork {
  readonly #prefix = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  /** The address of `mon.example.org`, a load balancer. */
  readonly balancer: string = `${this.#prefix}.250`;

  /** The address of a broker's pod. */
  addressOf(ordinal: number): string {
    return `${this.#prefix}.${ordinal + 1}`;
  }

  /** Replaces host names with addresses, except those with a cluster domain. The service's name resolves to the first broker. */
  resolve(text: string): string {
    return text
      .replace(/\bmon-(\d+)\.mon-peers\.default\.svc\b(?!\.)/g, (_, ordinal: string) =>
        this.addressOf(Number(ordinal)),
      )
      .replace(/\bmon-(\d+)\.example\.org\b/g, (_, number: string) => this.addressOf(Number(number) - 1))
      .replace(/\bmon\.default\.svc\b(?!\.)/g, this.addressOf(0))
      .replace(/\bmon\.example\.org\b/g, this.balancer);
  }
}
