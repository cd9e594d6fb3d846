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

/** The latest pointer of one series list as it was sent last. */
export interface SentPointer {
  timestampMs: number;
  idHigh: number;
  idLow: number;
  bucketStartMs: number;
  /** Whether the values of the fragment are there alone. */
  hasValuesAlone: boolean;
  /** In Latin-1. */
  readonly name: string;
  /** Its field as an argument, encoded. */
  readonly field: Uint8Array;
  /** The suffix of fields that have values alone: the ids of the series list and of this writer. */
  readonly ids: Uint8Array;
}

/** Series lists of one writer; beyond it a new one replaces it. */
const seriesListsMax = 1_024;

/**
 * Writes the latest pointers of one host in one open block over one link, in fields that no other writer uses (R19). A pointer
 * never moves back to an older instant. The writer is dropped as soon as it is in doubt whether something that was sent has been
 * done, so a command that arrives late from a link that was cut finds no field still in use.
 */
export class PointerWriter {
  readonly incarnation: number;
  readonly blockStartMs: number;
  /** Prefix of the names of its pointers, in Latin-1, unique to this writer. */
  readonly id: string = randomBytes(6).toString("latin1");
  /** The id of the writer that it replaces, whose pointers are removed once there are newer ones; empty for none. */
  readonly former: string;
  /** The bucket that was last said to be in the index and to expire (R14). */
  bucketStartMs: number = Number.NaN;
  /** By id of the series list. */
  readonly #pointers = new Map<string, SentPointer>();

  /** @param incarnation - the link's */
  constructor(incarnation: number, blockStartMs: number, former: string) {
    this.incarnation = incarnation;
    this.blockStartMs = blockStartMs;
    this.former = former;
  }

  /** Whether it has no room for another series list. */
  get isFull(): boolean {
    return this.#pointers.size >= seriesListsMax;
  }

  /** Whether it has a pointer for each series list of a group, which it can move or leave where it is. */
  covers({ newest, layouts, places }: GroupFragments, admitted: readonly Fragment[]): boolean {
    for (const position of newest) {
      const pointer = this.#pointerOf(layouts[position]!.seriesList);
      if (pointer === undefined || isRival(pointer, admitted[places[position]!]!)) return false;
    }
    return true;
  }

  /** Whether a group has a different fragment of the same instant as a pointer: readers need both (R4), so they cannot share a field. */
  hasRivalIn({ newest, layouts, places }: GroupFragments, admitted: readonly Fragment[]): boolean {
    return newest.some((position) => {
      const pointer = this.#pointerOf(layouts[position]!.seriesList);
      return pointer !== undefined && isRival(pointer, admitted[places[position]!]!);
    });
  }

  /** Whether a fragment is newer than all that were sent with its series list: then its field is new to the bucket. */
  isNewest(seriesList: KnownSeriesList, { timestampMs }: Fragment): boolean {
    return timestampMs > this.#pointerOf(seriesList)!.timestampMs;
  }

  /** The suffix of fields that have values alone, see {@link SentPointer.ids}. */
  idsOf(seriesList: KnownSeriesList): Uint8Array {
    return this.#pointerOf(seriesList)!.ids;
  }

  /** Records that a fragment is being sent, whole or by its values. @returns the pointer of its series list now */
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

function isRival(pointer: SentPointer, { timestampMs, idHigh, idLow }: Fragment): boolean {
  return pointer.timestampMs === timestampMs && (pointer.idHigh !== idHigh || pointer.idLow !== idLow);
}

const ofValues = Buffer.alloc(valuesFieldBytes + pointerStartBytes);
const ofWhole = Buffer.alloc(fragmentFieldBytes + pointerStartBytes);
const scratch = new CommandWriter();
