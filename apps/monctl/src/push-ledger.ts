import { Durability, type Outcome, Reason } from "@mon/proto";
import { enumWord } from "./json.ts";
import type { Style } from "./output.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { counted } from "./units.ts";
import type { View } from "./view.ts";

/** A sample or report that was rejected permanently, with its position in the input. */
interface LedgerRejection {
  place: string;
  host: string;
  name: string;
  reason: string;
  field: string;
  message: string;
}

/** Maximum number of rejections that are listed. Further ones are only counted. */
const rejectionsListedMax = 1_000;

/** Accumulates the outcomes of all batches of a push. */
export class PushLedger {
  #reportsStored = 0;
  #samplesStored = 0;
  #rejected = 0;
  #refused = 0;
  #retryDelayMs = 0;
  #durability: Durability | undefined;
  #copies: number | undefined;
  readonly #rejections: LedgerRejection[] = [];
  readonly #refusals: { place: string; message: string }[] = [];

  /** Adds a broker's outcome. `places` says where each report of the batch came from. */
  addOutcome(outcome: Outcome, places: readonly string[]): void {
    this.#reportsStored += outcome.reportsStored;
    this.#samplesStored += outcome.samplesStored;
    if (outcome.reportsStored > 0) {
      const known = this.#durability;
      this.#durability = known === undefined || outcome.durability < known ? outcome.durability : known;
      this.#copies = Math.min(this.#copies ?? outcome.copies, outcome.copies);
    }
    for (const { reportIndex, hostId, name, reason, field, message } of outcome.rejections) {
      const place = places[reportIndex] ?? `report ${reportIndex}`;
      this.addRejection({ place, host: hostId, name, reason: enumWord(Reason, reason), field, message });
    }
    this.#rejected += outcome.rejectionsOmitted;
    for (const { reportIndex, message } of outcome.refusals) {
      this.#refused++;
      if (this.#refusals.length === rejectionsListedMax) continue;
      this.#refusals.push({ place: places[reportIndex] ?? `report ${reportIndex}`, message });
    }
    this.#retryDelayMs = Math.max(this.#retryDelayMs, outcome.retryDelayMs);
  }

  /** Records a rejection, either by the broker or of input that could not be parsed. */
  addRejection(rejection: LedgerRejection): void {
    this.#rejected++;
    if (this.#rejections.length < rejectionsListedMax) this.#rejections.push(rejection);
  }

  /** The number of samples stored so far. */
  get samplesStored(): number {
    return this.#samplesStored;
  }

  /** The durability reached: the weakest of all outcomes. */
  get taken(): "stored" | "queued" {
    return this.#durability === Durability.QUEUED ? "queued" : "stored";
  }

  /** Whether all input has been stored or queued. */
  get complete(): boolean {
    return this.#rejected === 0 && this.#refused === 0;
  }

  /** Builds the view of `push`. */
  view(): View {
    const document = {
      reportsStored: this.#reportsStored,
      samplesStored: this.#samplesStored,
      durability: this.#durability === undefined ? null : enumWord(Durability, this.#durability),
      copies: this.#copies ?? 0,
      rejected: this.#rejected,
      rejections: this.#rejections,
      refused: this.#refused,
      refusals: this.#refusals,
      retryDelayMs: this.#retryDelayMs,
    };
    return {
      document,
      rows: [document],
      ids: [],
      notes: this.#notes(),
      table: ({ headers, style }) => this.#sentence() + this.#rejectionTable(headers, style),
    };
  }

  #sentence(): string {
    if (this.#durability === undefined) return "stored nothing\n";
    const stored = `${this.taken} ${counted(this.#samplesStored, "sample")} of ${counted(this.#reportsStored, "report")}`;
    // Omit the number of copies, because it counts the copies of the queue and not those of the stored reports.
    if (this.taken === "queued") return `${stored}: on their way to the store\n`;
    return `${stored}: ${enumWord(Durability, this.#durability)}, ${counted(this.#copies!, "copy", "copies")}\n`;
  }

  #rejectionTable(headers: boolean, style: Style): string {
    const rows = this.#rejections.map(({ place, reason, field, message }) =>
      [place, reason, field || "-", message].map(printable),
    );
    for (const { place, message } of this.#refusals)
      rows.push([place, "refused for now", "-", printable(message)]);
    if (rows.length === 0) return "";
    return formatTable(
      [{ title: "AT" }, { title: "REASON" }, { title: "FIELD" }, { title: "MESSAGE" }],
      rows,
      {
        headers,
        styleHeader: (line) => style("dim", line),
      },
    );
  }

  #notes(): string[] {
    const notes: string[] = [];
    if (this.#rejected > 0) notes.push(`${this.#rejected} rejected`);
    if (this.#refused > 0) {
      notes.push(
        `${counted(this.#refused, "report")} refused for now; send again in ${this.#retryDelayMs}ms`,
      );
    }
    return notes;
  }
}
