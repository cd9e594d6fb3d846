import type { MessageInitShape } from "@bufbuild/protobuf";
import type { WriteReplicasRequestSchema, WriteReplicasResponse } from "@mon/proto/internal";
import type { Fragment, WriteFate } from "@mon/store";
import { hasColumns, SlotFragment, SlotSet, slotsOf } from "@mon/store/internal";
import { conflictCheckMessage, fatesFromMessages, fragmentMessage } from "./fragment-messages.ts";
import { encodeSlotFragments, encodeSlotNumbers } from "./slot-messages.ts";

/** Fragments that are encoded for one stream. */
export interface EncodedCopies {
  readonly message: Omit<MessageInitShape<typeof WriteReplicasRequestSchema>, "caller" | "$typeName">;
  /** Records which slots the receiver knows. @returns false if it has stored nothing, because it lacks some */
  note(response: Pick<WriteReplicasResponse, "mapped" | "unmapped">): boolean;
  /** Returns the results in the order in which the fragments were given. */
  fatesOf(response: Pick<WriteReplicasResponse, "fates">): WriteFate[];
}

/**
 * The slots that the receiver of one stream has confirmed. A fragment is sent with its labels and its slots until all of them are
 * confirmed, and then as slots alone. A broker whose store has no dictionaries confirms none, so it always gets labels. Columns also keep
 * their labels, which are a small part of them.
 */
export class SentSlots {
  readonly #confirmed = new SlotSet();

  /** @param withLabels - whether to send labels even for confirmed slots */
  encode(fragments: readonly Fragment[], withLabels: boolean): EncodedCopies {
    const labelled: Fragment[] = [];
    const bare: SlotFragment[] = [];
    const isBare = fragments.map((fragment) => {
      const mayOmit =
        !withLabels &&
        fragment instanceof SlotFragment &&
        !hasColumns(fragment) &&
        this.#confirmed.hasAll(fragment.samples);
      if (mayOmit) bare.push(fragment);
      else labelled.push(fragment);
      return mayOmit;
    });
    return {
      message: {
        fragments: labelled.map((fragment) => this.#definitionOf(fragment)),
        slotFragments: encodeSlotFragments(bare),
        slotConflictChecks: bare.map(conflictCheckMessage),
      },
      note: ({ mapped, unmapped }) => {
        for (const index of unmapped) this.#confirmed.clear(bare[index]!.samples.dictionary);
        for (const index of mapped) this.#confirmed.addAll(slotsOf(labelled[index]!)!);
        return unmapped.length === 0;
      },
      fatesOf: (response) => {
        const fates = fatesFromMessages(response.fates, fragments.length);
        let nextLabelled = 0;
        let nextBare = labelled.length;
        return isBare.map((one) => fates[one ? nextBare++ : nextLabelled++]!);
      },
    };
  }

  #definitionOf(fragment: Fragment): ReturnType<typeof fragmentMessage> {
    const message = fragmentMessage(fragment);
    const found = slotsOf(fragment);
    if (found === undefined) return message;
    return Object.assign(message, {
      dictionary: found.dictionary.serial,
      slots: encodeSlotNumbers(found),
    });
  }
}
