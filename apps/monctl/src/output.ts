import { once } from "node:events";
import type { Writable } from "node:stream";
import { styleText } from "node:util";

/** Highlights a string if colours are enabled. */
export type Style = (kind: "good" | "bad" | "dim" | "strong", text: string) => string;

/** Creates a style that applies ANSI colours, or one that changes nothing. */
export function createStyle(color: boolean): Style {
  if (!color) return (_kind, text) => text;
  const formats = { good: "green", bad: "red", dim: "dim", strong: "bold" } as const;
  return (kind, text) => styleText(formats[kind], text, { validateStream: false });
}

/** How often progress is shown: redrawn in place on a terminal, and otherwise as a new line. */
const paintIntervalMs = 100;
const lineIntervalMs = 10_000;

const clearLine = "\r\u001b[K";

/** Writes a command's data to standard output, and its messages to standard error. */
export class Output {
  readonly #stdout: Writable;
  readonly #stderr: Writable & { isTTY?: boolean };
  /** When progress was last shown; undefined before the first call. */
  #progressAtMs: number | undefined;
  #isPainted = false;

  constructor(stdout: Writable, stderr: Writable & { isTTY?: boolean }) {
    this.#stdout = stdout;
    this.#stderr = stderr;
  }

  /** Writes data and waits for the stream to drain, so that a slow reader applies backpressure. */
  async write(data: string | Uint8Array): Promise<void> {
    if (!this.#stdout.write(data)) await once(this.#stdout, "drain");
  }

  /** Writes a one-line message to standard error. */
  note(message: string): void {
    this.#clearPainted();
    this.#stderr.write(`monctl: ${message}\n`);
  }

  /** Whether {@link progress} is shown in place. */
  get paintsProgress(): boolean {
    return this.#stderr.isTTY ?? false;
  }

  /** Shows progress: in place on a terminal, and otherwise as a line every ten seconds. */
  progress(message: string, nowMs: number): void {
    const isTerminal = this.paintsProgress;
    this.#progressAtMs ??= isTerminal ? Number.NEGATIVE_INFINITY : nowMs;
    if (nowMs - this.#progressAtMs < (isTerminal ? paintIntervalMs : lineIntervalMs)) return;
    this.#progressAtMs = nowMs;
    if (!isTerminal) {
      this.note(message);
      return;
    }
    this.#stderr.write(`${clearLine}${message}`);
    this.#isPainted = true;
  }

  /** Erases the progress line from the terminal. */
  endProgress(): void {
    this.#clearPainted();
    this.#progressAtMs = undefined;
  }

  /** Writes one line of `--trace` output. */
  trace(line: string): void {
    this.#clearPainted();
    this.#stderr.write(`${line}\n`);
  }

  #clearPainted(): void {
    if (this.#isPainted) this.#stderr.write(clearLine);
    this.#isPainted = false;
  }
}
