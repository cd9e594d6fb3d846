import { setTimeout as delay } from "node:timers/promises";
import type { Broker } from "./broker.ts";
import { MonctlError } from "./errors.ts";
import { createStyle, type Output } from "./output.ts";
import type { Format, Settings } from "./settings.ts";
import { parseDuration } from "./time.ts";
import { renderView, type View } from "./view.ts";

/** The settings, input, output and connections that every command receives. */
export interface Context {
  readonly settings: Settings;
  readonly output: Output;
  /** The environment variables. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Whether standard output is a terminal. */
  readonly terminal: boolean;
  /** Whether questions can be asked: standard input and standard error are terminals. */
  readonly isInteractive: boolean;
  /** Returns the current time in milliseconds since the Unix epoch. */
  now(): number;
  /** Aborts on Ctrl-C and on SIGTERM. */
  readonly stop: AbortSignal;
  readonly stdin: AsyncIterable<Uint8Array>;
  /** Returns the shared connection to the broker. The first call opens it, and it is closed when the command ends. */
  broker(): Promise<Broker>;
  /** Opens a connection to another broker of the cluster, given the `host:port` of its gRPC port. The caller must close it. */
  brokerAt(address: string): Promise<Broker>;
}

/** Runs a command after its options have been resolved, and returns the exit code. */
export type Action = (context: Context) => Promise<number>;

/** The command that matches the command line calls this to register its output formats and its action. */
export type Choose = (formats: readonly Format[], action: Action) => void;

/** The output formats that most commands support. Some add CSV. */
export const commonFormats: readonly Format[] = ["table", "json", "jsonl"];

/** Fetches a view, and prints it and its notes. */
export async function showOnce(context: Context, fetch: () => Promise<View>): Promise<number> {
  const view = await fetch();
  await context.output.write(renderView(view, context.settings, createStyle(context.settings.color)));
  for (const note of view.notes) context.output.note(note);
  return 0;
}

/**
 * Fetches and prints a view repeatedly until the program is stopped. On a terminal it redraws the screen; otherwise it prints one
 * JSON line each time, unless a format was chosen. After the first success, errors are printed and polling continues.
 *
 * @param watch - the value of `--watch`
 * @throws the error of the first fetch
 */
export async function showRepeatedly(
  context: Context,
  watch: string,
  fetch: () => Promise<View>,
): Promise<number> {
  const intervalMs = parseInterval(watch);
  const { settings, output, stop } = context;
  const style = createStyle(settings.color);
  const asLines = settings.format !== "table" || (!context.terminal && !settings.formatChosen);
  const repaint = context.terminal && settings.format === "table";
  let view = await fetch();
  if (repaint) await output.write(clearScreen);
  for (;;) {
    const text = asLines && !settings.quiet ? jsonLine(view.document) : renderView(view, settings, style);
    await output.write(
      repaint ? home + text.replaceAll("\n", `${clearToLineEnd}\n`) + clearToScreenEnd : text,
    );
    for (;;) {
      try {
        await delay(intervalMs, undefined, { signal: stop });
        view = await fetch();
        break;
      } catch (reason) {
        if (stop.aborted) return 0;
        const error = MonctlError.from(reason);
        if (asLines) await output.write(jsonLine(error));
        output.note(error.message);
      }
    }
  }
}

const intervalMsMin = 100;
const intervalMsMax = 86_400_000;

function parseInterval(watch: string): number {
  const intervalMs = parseDuration(watch, "--watch");
  if (intervalMs >= intervalMsMin && intervalMs <= intervalMsMax) return intervalMs;
  throw new MonctlError("MONCTL_USAGE", `expected --watch from 100ms to 1d, got "${watch}"`);
}

const clearScreen = "\u001b[2J";
const home = "\u001b[H";
const clearToLineEnd = "\u001b[K";
const clearToScreenEnd = "\u001b[J";

function jsonLine(document: unknown): string {
  return `${JSON.stringify(document)}\n`;
}
