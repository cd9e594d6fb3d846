import { randomBytes } from "node:crypto";
import type { Fragment } from "@mon/store";
import {
  fragmentFieldBytes,
  putFragmentField,
  putInstant,
  putValuesField,
  valuesFieldBytes,
} from "../keys/fragment-field.ts";
import { pointerStartBytes } from "../keys/latest-pointer.ts";
import type { KnownSeriesList } from "../series-lists/known-series-list.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { GroupFragments } from "./group-fragments.ts";

/** The value that was last sent for the latest pointer of one series list. */
export interface SentPointer {
  timestampMs: number;
  idHigh: number;
  idLow: number;
  bucketStartMs: number;
  /** Whether the fragment is stored as values only. */
  hasValuesAlone: boolean;
  /** The name of the pointer, in Latin-1. */
  readonly name: string;
  /** The name of the hash field that points to the newest report, encoded as a RESP argument. */
  readonly field: Uint8Array;
  /** The suffix of values-only field names: the id of the series list, then the id of this writer. */
  readonly ids: Uint8Array;
}

/** The maximum number of series lists of a pointer writer. A full writer is replaced by a new one. */
const seriesListsMax = 1_024;

/**
 * Writes the latest pointers of one host in one open block over one link, in fields that no other writer uses (R19). A pointer
 * never moves back to an older timestamp.
 *
 * The writer is discarded as soon as the outcome of one of its commands is unknown. A command that arrives late from a broken
 * link therefore cannot overwrite a pointer that is still in use.
 */
export class PointerWriter {
  readonly incarnation: number;
  readonly blockStartMs: number;
  /** Prefix of the names of its pointers, in Latin-1, unique to this writer. */
  readonly id: string = randomBytes(6).toString("latin1");
  /** The id of the writer that this one replaces, or empty. That writer's pointers are removed once newer ones exist. */
  readonly former: string;
  /** The start of the last bucket that is known to be in the index and to have an expiry (R14). */
  bucketStartMs: number = Number.NaN;
  /** The pointers, by series list id. */
  readonly #pointers = new Map<string, SentPointer>();

  /** @param incarnation - the incarnation of the link that this writer uses */
  constructor(incarnation: number, blockStartMs: number, former: string) {
    this.incarnation = incarnation;
    this.blockStartMs = blockStartMs;
    this.former = former;
  }

  /** Whether it has no room for another series list. */
  get isFull(): boolean {
    return this.#pointers.size >= seriesListsMax;
  }

  /** Whether this writer has a pointer for each series list of a group, and none of them conflicts (see {@link hasConflictIn}). */
  covers({ newest, layouts, places }: GroupFragments, admitted: readonly Fragment[]): boolean {
    for (const position of newest) {
      const pointer = this.#pointerOf(layouts[position]!.seriesList);
      if (pointer === undefined || conflictsWith(pointer, admitted[places[position]!]!)) return false;
    }
    return true;
  }

  /**
   * Whether a group has a fragment with the same timestamp as a pointer's fragment, but different content. Readers need both
   * (R4), so they cannot share a pointer.
   */
  hasConflictIn({ newest, layouts, places }: GroupFragments, admitted: readonly Fragment[]): boolean {
    return newest.some((position) => {
      const pointer = this.#pointerOf(layouts[position]!.seriesList);
      return pointer !== undefined && conflictsWith(pointer, admitted[places[position]!]!);
    });
  }

  /** Whether a fragment is newer than all that were sent for its series list. If so, its field is new in the bucket. */
  isNewest(seriesList: KnownSeriesList, { timestampMs }: Fragment): boolean {
    return timestampMs > this.#pointerOf(seriesList)!.timestampMs;
  }

  /** Returns the suffix of values-only field names; see {@link SentPointer.ids}. */
  idsOf(seriesList: KnownSeriesList): Uint8Array {
    return this.#pointerOf(seriesList)!.ids;
  }

  /** Records that a fragment is being sent, and returns the updated pointer of its series list. */
  send(
    seriesList: KnownSeriesList,
    fragment: Fragment,
    bucketStartMs: number,
    hasValuesAlone: boolean,
  ): SentPointer {
    const { timestampMs, idHigh, idLow } = fragment;
    let pointer = this.#pointerOf(seriesList);
    if (pointer === undefined) {
      const number = this.#pointers.size;
      const name = this.id + String.fromCharCode(number >>> 8, number & 0xff);
      const field = scratch.text(`t${name}`).take();
      const ids = Buffer.from(seriesList.id + this.id, "latin1");
      pointer = { name, field, ids, timestampMs, idHigh, idLow, bucketStartMs, hasValuesAlone };
      this.#pointers.set(seriesList.id, pointer);
    } else if (timestampMs > pointer.timestampMs) {
      pointer.timestampMs = timestampMs;
      pointer.idHigh = idHigh;
      pointer.idLow = idLow;
      pointer.bucketStartMs = bucketStartMs;
      pointer.hasValuesAlone = hasValuesAlone;
    }
    return pointer;
  }

  #pointerOf({ id }: KnownSeriesList): SentPointer | undefined {
    return this.#pointers.get(id);
  }
}

/** Appends a pointer as an argument. */
export function encodePointer(commands: CommandWriter, pointer: SentPointer): void {
  if (pointer.hasValuesAlone) {
    putValuesField(ofValues, pointer, pointer.ids);
    putInstant(ofValues, valuesFieldBytes, pointer.bucketStartMs);
    commands.bytes(ofValues);
  } else {
    putFragmentField(ofWhole, pointer);
    putInstant(ofWhole, fragmentFieldBytes, pointer.bucketStartMs);
    commands.bytes(ofWhole);
  }
}

function conflictsWith(pointer: SentPointer, { timestampMs, idHigh, idLow }: Fragment): boolean {
  return pointer.timestampMs === timestampMs && (pointer.idHigh !== idHigh || pointer.idLow !== idLow);
}

const ofValues = Buffer.alloc(valuesFieldBytes + pointerStartBytes);
const ofWhole = Buffer.alloc(fragmentFieldBytes + pointerStartBytes);
const scratch = new CommandWriter();
