import type { Finding } from "@mon/proto";
import { Phrasebook } from "../i18n/phrasebook.ts";
import { adviceFor } from "../intake/rejection.ts";
import { FINDING_PHRASES } from "./finding-phrases.ts";

export type FindingTexts = Pick<Finding, "summary" | "meaning" | "remedy">;

let phrasebook: Phrasebook | undefined;

/** Translates the texts of a finding. Names, and the errors that it quotes, stay as they are. */
export function chineseFinding({ summary, meaning, remedy, rejectionCause: cause }: Finding): FindingTexts {
  phrasebook ??= new Phrasebook(FINDING_PHRASES);
  const texts = {
    summary: phrasebook.translate(summary),
    meaning: phrasebook.translate(meaning),
    remedy: phrasebook.translate(remedy),
  };
  const advice = adviceFor({ cause, title: "", remedy: "" }, "zh");
  if (advice.title === "") return texts;
  // The summary of a rejection ends with the title of its cause.
  return {
    ...texts,
    summary: texts.summary.replace(/（[^（]*）$/, () => `（${advice.title}）`),
    remedy: advice.remedy.replace(/。$/, ""),
  };
}
